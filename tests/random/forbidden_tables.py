"""Decides whether PostgreSQL's plan explains that only one server denies access to a table."""

import re
from typing import Callable

import known


def plan_explains(condition: str, texts: dict[str, str], query: Callable[[str], list[list[str]]]) -> bool:
    """Checks a condition of known.py. `query` runs a statement on PostgreSQL as a superuser."""
    denied = re.search(r"permission denied for table (\w+)", f"{texts['ours']} {texts['theirs']}")
    if not denied:
        return False
    table, statement = denied[1], texts["statement"]
    try:
        plan = [line for line, in query(f"EXPLAIN (COSTS OFF) {statement}")]
    except ValueError:
        return False
    uses = [line for line in plan if re.search(rf" on {table}\b", line)]
    mentions = len(re.findall(rf"\b{table}\b(?!\.)", statement))
    if condition == known.NOT_SCANNED:
        return mentions > 0 and not uses
    in_subquery = re.search(rf"(\(|UNION |INTERSECT |EXCEPT |ALL )(SELECT|WITH|TABLE)\b.*\b{table}\b", statement, re.S)
    remaining = sum("Scan" in line or "Insert on" in line for line in uses)
    return condition == known.SUBQUERY_REMOVED and bool(in_subquery) and remaining < mentions
