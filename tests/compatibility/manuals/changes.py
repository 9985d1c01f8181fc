"""How today's raftsim is known to differ from the released manual. A break doesn't belong here. Repair it."""

from typing import NamedTuple


class Correction(NamedTuple):
    """A deliberate change, which has its upgrade step in the changelog. `problem` has to occur at each of the lines."""

    reason: str
    problem: str
    lines: dict[str, tuple[int, ...]]  # by page, as the failing test reports them


CORRECTIONS: tuple[Correction, ...] = ()
