"""The conditions of known.py that depend on the rows of two answers."""

import re
from collections import Counter
from typing import Sequence

import known
from compare import Answer, values

_SEVERAL_ROWS = re.compile(r"^(UPDATE|ALTER TABLE)|generate_series|\), \(")
_LAST_VALUES = ("currval", "lastval", "last_value")


def rows_explain(condition: str, ours: Answer, theirs: Answer, failed: Sequence[str]) -> bool:
    """`failed` are the earlier statements of the block that have failed."""
    left, right = ([tuple(values(row)) for row in one.rows] for one in (ours, theirs))
    if condition == known.NULL_CONSTANT:
        extra, missing = Counter(left) - Counter(right), Counter(right) - Counter(left)
        # Without the null, UNION may have merged the row with another.
        return (bool(extra) and all(row[0] is None and row[1:] in (other[1:] for other in right) for row in extra)
                and {row[1:] for row in missing} <= {row[1:] for row in extra})
    if condition != known.UNUSED_NUMBERS or not len(left) == len(right) == 1:
        return False
    return any(map(_SEVERAL_ROWS.search, failed)) and all(
        a == b or (column[0] in _LAST_VALUES and None not in (a, b))
        for column, a, b in zip(ours.columns, left[0], right[0]))
