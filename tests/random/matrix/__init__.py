"""The cells of matrices.py."""

from typing import NamedTuple, Sequence


class Binary(NamedTuple):
    """A query of one value, which is fetched in binary format and sent back as a parameter of `echo`."""

    query: str
    echo: str


class Cell(NamedTuple):
    """Its steps run in one transaction, which is rolled back. An error undoes only its own step."""

    name: str
    steps: Sequence[str | Binary]
