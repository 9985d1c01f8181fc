"""How today's raftsim is known to differ from the released manuals. A break doesn't belong here. Repair it."""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from tests.compatibility.manuals.pages import Page


class Correction(NamedTuple):
    """A wrong result that was corrected on purpose. `problem` has to occur at each of the lines."""

    reason: str
    problem: str
    lines: dict[str, tuple[int, ...]]  # by page, as the failing test reports them


CORRECTIONS = (
    Correction(
        "A server mistook a corrupt last frame for a torn one, and dropped an acknowledged write. It now stops.",
        "exits with [1]",
        {"d331539/explanation/what-is-durable-when": (91,), "693641c2/explanation/what-is-durable-when": (90,)},
    ),
    Correction(
        "A list of peers doesn't show which servers are up, so `plan` had no evidence for its verdict.",
        "exits with [3]",
        {
            "693641c2/how-to/check-a-maintenance": (74, 119),
            "693641c2/how-to/plan-common-maintenance": (112, 149),
            "f72e7d9f/how-to/check-a-maintenance": (93, 138, 156, 203, 251, 291, 331, 371),
            "71616699/how-to/check-a-maintenance": (89, 138, 181, 199, 221, 243, 269),
        },
    ),
    Correction(
        "Nomad and Consul add a running server back after its removal, so `plan` was wrong to call this order safe.",
        "exits with [1]",
        {"693641c2/how-to/check-a-maintenance": (102,), "693641c2/how-to/plan-common-maintenance": (34, 74)},
    ),
    Correction(
        "A template with an unknown field printed `<no value>` and succeeded, which hid a script's typo. The manuals"
        " since 71616699 show the error.",
        "exits with [1]",
        {"f72e7d9f/reference/commands": (92,)},
    ),
)

_SAMPLE = """
Series   Metric  Simulated  Expected  Error   Within
150-155  p10     113 ms     119 ms    -5.2%   yes
150-155  median  291 ms"""
_SWARM = "-storm=4s -mutant=count-own-unsynced"

# Where an example relies on something that isn't public, it runs with this text instead. Keep the number of lines.
REPLACEMENTS = {
    # Wording that a command searches for
    "came back without its data": "rejoined without its data",
    "4677 came back.*": "4677 rejoined.*",
    "grep 'autopilot has'": "grep 'autopilot promoted'",
    "grep 'not healthy'": "grep 'is unhealthy'",
    "grep 'Nothing is wrong'": "grep '^Healthy'",
    r"grep 'why\|Next'": "grep 10.0.0.1:4647",
    "Recommended.*: the shortest": "Recommended.*",
    # Wording that a program prints
    "3 operations, parts decided: 1 by sweep": "3 operations…",
    "is not linearizable as soon as its operation 4 is there:": "… operation 4:",
    "No order of what came before allows it. Just before, there could have been:": "…",
    "Under way at that time:\n  cal: delete('app/db'), asked at 0.350000 s, unknown": "…\n  cal: delete('app/db')…",
    # The run that a seed produces
    "ok {'ok': 6086}": "ok {'ok': …}",
    "$ raftsim sweep swarm -storm=5s -seeds=0..0 -mutant": "$ raftsim sweep swarm -storm=5s -seeds=0..19 -mutant",
    f"-trials=100{_SAMPLE}": f"-trials=100 || [ $? = 1 ]{_SAMPLE}",  # So few trials can miss the tolerance.
    f"shrink swarm -seed=5 {_SWARM}": (
        f"shrink swarm $(raftsim sweep swarm -seeds=0..9 {_SWARM} | grep -om1 -e '-seed=[0-9]*') {_SWARM}"
    ),
    # An example's own unclosed file
    "json.load(open('figure-8.json'))": "json.loads(__import__('pathlib').Path('figure-8.json').read_text())",
}


def with_replacements(page: Page) -> Page:
    text = page.text
    for old, new in REPLACEMENTS.items():
        text = text.replace(old, new)
    return replace(page, text=text)
