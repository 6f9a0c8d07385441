#!/usr/bin/python3
"""Runs the SQL logic files with mutations of their statements, one file a seed. No statement may end a session or fail
with XX000. Afterwards the node must restart, and every index must equal its table."""

import random
import re
import sys
import time
from typing import Iterator

import client
import options as option
from compare import Answer, answer

TOKEN = re.compile(r"'(?:[^']|'')*'|\$\w*\$|\$\d+|\w+|::|[<>=!~@&|#-]+|\s+|.")
RECORD = re.compile(r"^(?:statement|query) [^\n]*\n(.+?)(?:\n----|\n\n|\Z)", re.MULTILINE | re.DOTALL)
# These wait for the client, reach outside the database, or end sessions by design.
LEFT_OUT = re.compile(r"stdin|subscription|orrery\.|_backend|timeout|database|alter (role|user|system)|prepare trans|"
                      r"client_encoding|pg_sleep|query_canceled|reset all|discard all|://", re.IGNORECASE)
# PostgreSQL has no other code for these mistakes of the user.
AS_IN_POSTGRES = re.compile(r"could not open relation with OID|unrecognized objtype|Unexpected end of string|"
                            r"Syntax error near")
ODD = ["NULL", "''", "0", "-1", "2147483647", "(-9223372036854775807 - 1)", "'NaN'", "'infinity'", "'{}'", "ROW()",
       "ROW(1, NULL)", "ARRAY[NULL]", "ARRAY[[1], [2]]", "''::void", "NULL::record", "random()", "count(*)", "DEFAULT",
       "$0", "($0 + 1)"]  # the last two fail while the parse tree is converted
WRAPPERS = ["({})", "(SELECT {})", "ARRAY[{}]", "ROW({})", "to_jsonb({})", "coalesce({}, NULL)", "{}::text", "({}).*",
            "max({})", "lag({}) OVER ()", "unnest(ARRAY[{}])", '{} COLLATE "C"', "CASE WHEN random() < 2 THEN {} END"]


def kind_of(token: str) -> str:
    return "keyword" if token.isupper() else "value" if token[0].isalnum() or token[0] == "'" else "symbol"


def mutated(rng: random.Random, statement: str, donor: str) -> str:
    tokens, others = TOKEN.findall(statement), [token for token in TOKEN.findall(donor) if not token.isspace()]
    for _ in range(rng.randint(1, 2)):
        at = rng.choice([i for i, token in enumerate(tokens) if not token.isspace() and token not in "(),"] or [0])
        choices = [rng.choice([token for token in others if kind_of(token) == kind_of(tokens[at])] or [" "])]
        if kind_of(tokens[at]) == "value":
            choices += [rng.choice(ODD), rng.choice(WRAPPERS).format(tokens[at])]
        tokens[at] = rng.choice(choices)
    return "".join(tokens)


def script(seed: int, mutations: int) -> Iterator[str]:
    rng = random.Random(seed)
    files = sorted((option.HERE.parent / "sql" / "cases").glob("*.sqltest"))
    statements = RECORD.findall(files[seed % len(files)].read_text(encoding="utf-8"))
    for statement in statements:
        mutants = [mutated(rng, statement, rng.choice(statements)) for _ in range(mutations)]
        yield from (text for text in (statement, *mutants) if not LEFT_OUT.search(text))


def ask(connection: client.Connection, text: str) -> Answer:
    return answer(client.converse([connection], [client.query(text)], 60)[0][0])


def main() -> int:
    chosen = option.parser(__doc__ or "", statements=3).parse_args()
    findings = count = 0
    with option.servers(chosen, "mutated_sql") as pair:
        begin, urls = time.monotonic(), []
        for seed in chosen.seeds:
            if chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
            ask(pair.connections[0], f"CREATE DATABASE mutated_{seed}")
            urls.append(re.sub(r"/\w+(?=\?|$)", f"/mutated_{seed}", pair.urls[0]))
            connection = client.connect(urls[-1], chosen.timeout)
            for text in script(seed, chosen.statements):
                found = ask(connection, text)
                count += 1
                if found.end or (found.error.get("C") == "XX000" and not AS_IN_POSTGRES.match(found.error["M"])):
                    findings += 1
                    print(f"== seed {seed}: {found.text()}\n{text};\n", flush=True)
                if found.end:
                    pair.recover()
                    break
            connection.close()
        if pair.cluster:
            pair.cluster.kill_all()
            pair.cluster.up()
        for url in urls:
            connection = client.connect(url, 60)
            if (found := ask(connection, "TABLE orrery.index_faults")).tag != "SELECT 0":
                findings += 1
                print(f"== indexes of {url}: {found.text()}")
            connection.close()
    print(f"{len(urls)} files, {count} statements, {findings} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
