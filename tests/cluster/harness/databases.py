"""Sessions and dumps of a cluster's databases by name."""

import difflib
import subprocess

from .run import Failure, check
from .wire import ServerError, Session


def connect(cluster, database, node=1):
    return Session(cluster.nodes[node].port, database=database, timeout=60)


def dump(cluster, database):
    url = cluster.nodes[1].url.rsplit("/", 1)[0] + "/" + database
    done = subprocess.run(["pg_dump", "--restrict-key=x", url], capture_output=True,
                          text=True, check=False)
    check(done.returncode == 0, f"pg_dump of {database}: {done.stderr}")
    return done.stdout.splitlines()


def check_dump(cluster, database, wanted):
    lines = [line[:300] for line in difflib.unified_diff(wanted, dump(cluster, database), lineterm="", n=1)]
    check(not lines, f"the dump of {database} differs:\n" + "\n".join(lines[:60]))


def fails(session, statement, sqlstate):
    try:
        session.query(statement)
    except ServerError as error:
        check(error.sqlstate == sqlstate, f"{statement}: {error}, not {sqlstate}")
    else:
        raise Failure(f"{statement}: accepted, not {sqlstate}")
