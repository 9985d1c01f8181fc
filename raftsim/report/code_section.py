"""Show the lines of the user's code that explain a failure of `raftsim test`."""

from collections.abc import Iterator, Sequence

from raftsim.report.html import Html, tag
from raftsim.report.report_model import CodePlace


def render(places: Sequence[CodePlace]) -> Html | None:
    """Render the first place in full, and the others folded. Return None if there are none."""
    if not places:
        return None
    folds = (_place(place, is_first=number == 0) for number, place in enumerate(places))
    return tag("div", *folds, class_="your-code")


def _place(place: CodePlace, *, is_first: bool) -> Html:
    label = tag("b", "In your code: ") if is_first else "Related: "
    location = (tag("code", place.place), f" ({place.action})") if place.place else (place.action,)
    source = tag("pre", *_numbered_lines(place)) if place.lines else None
    return tag("details", tag("summary", label, *location), source, open="" if is_first else None)


def _numbered_lines(place: CodePlace) -> Iterator[Html | str]:
    for number, text in enumerate(place.lines, start=place.first):
        line = f"{number:4}  {text}\n"
        yield tag("mark", line) if number == place.line else line
