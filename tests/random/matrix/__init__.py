"""The cells of matrices.py."""

from typing import Callable, NamedTuple, Optional, Sequence


class Binary(NamedTuple):
    """A query of one value, which is fetched in binary format and sent back as a parameter of `echo`."""

    query: str
    echo: str
    damage: Optional[Callable[[bytes], bytes]] = None  # changes the value in between


class Elsewhere(NamedTuple):
    """A statement of a second session. With `races`, the first session commits only once that statement waits or has
    ended. PostgreSQL does not lock every dependency, so there the commit comes first; the results must be the same."""
    text: str
    races: bool


class Reported(NamedTuple):
    """A statement for which the objects that an error 2BP01 lists are compared too."""
    text: str


Step = str | Binary | Elsewhere | Reported


class Cell(NamedTuple):
    """Its steps run in one transaction, which is rolled back. An error undoes only its own step."""

    name: str
    steps: Sequence[Step]
    undo: str = ""  # for a cell that commits
