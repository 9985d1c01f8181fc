"""The annotation that limits an argument of any ordered type. msgspec's own bounds only apply to `int` and `float`."""

from dataclasses import KW_ONLY, dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Between:
    """Limit an argument to a range that includes both ends, as in `Annotated[Decimal, Between(0, 1000, places=2)]`.

    `Between` applies to numbers, dates, times, and durations. `places` limits a `Decimal`'s digits after the point. A
    call outside the range is refused before it's replicated. Fields, results, and committed calls aren't checked, so
    you can narrow the range at any time.
    """

    low: Any
    high: Any
    _: KW_ONLY
    places: int | None = None

    def __post_init__(self) -> None:
        if not self.low <= self.high:
            raise ValueError(f"Between: the low end {self.low} is above the high end {self.high}")
