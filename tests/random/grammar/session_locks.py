"""Advisory locks of one session: how they are counted, and what savepoints and errors leave of them."""

import random

from pair import Statement

_KEYS = ("1", "2", "-1", "1, 2", "0, 1")  # 1 and (0, 1) are not the same
# Which of them somebody has: where one is held in both ways, OrreryDB shows the stronger.
_HELD = "SELECT DISTINCT classid, objid, objsubid FROM pg_locks WHERE locktype = 'advisory' ORDER BY 1, 2, 3"


def _step(rng: random.Random) -> str:
    shared = rng.choice(("", "", "_shared"))
    key = rng.choice(_KEYS)
    lock = "pg_" + rng.choice(("advisory", "try_advisory")) + rng.choice(("_lock", "_xact_lock"))
    unlock = "pg_advisory_unlock"
    return rng.choice(
        (
            f"SELECT {lock}{shared}({key})",
            f"SELECT {lock}{shared}({key})",
            f"SELECT {unlock}{shared}({key})",
            f"SELECT {lock}{shared}({key}), {unlock}{shared}({key}), {unlock}({rng.choice(_KEYS)})",
            f"SELECT {lock}{shared}(g) FROM generate_series(1, 3) g",
            f"SELECT {lock}{shared}({key}), 1 / 0",
            "SELECT pg_advisory_unlock_all()",
        )
    )


def statements(rng: random.Random) -> list[Statement]:
    out = []
    for _ in range(rng.randrange(1, 4)):
        in_block = rng.random() < 0.6
        if in_block:
            out.append(Statement("BEGIN"))
        for _ in range(rng.randrange(1, 7)):
            if in_block and rng.random() < 0.3:
                out.append(Statement(rng.choice(("SAVEPOINT s", "ROLLBACK TO s", "RELEASE s"))))
            out += [Statement(_step(rng)), Statement(_HELD, True)]
        if in_block:
            out.append(Statement(rng.choice(("COMMIT", "ROLLBACK"))))
        out.append(Statement(_HELD, True))
    out.append(Statement("SELECT pg_advisory_unlock_all()"))
    return out
