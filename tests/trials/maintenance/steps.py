"""The steps of a maintenance plan, and the text that a user types for them."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from tests.trials.cluster import Json


def label(index: int) -> str:
    """Return the placeholder for an initial server. Its name in a plan depends on the model."""
    return f"server-{index}"


@dataclass(frozen=True)
class Step:
    """`targets` holds server labels, names of new servers, or a single selector."""

    verb: str
    targets: tuple[str, ...] = ()
    replacement: str = ""
    zone: str = ""
    voter: bool = False
    bind: str = ""  # Later steps can use this name for the selected servers.
    amount: int = 0  # Seconds for `wait`, and iterations for `repeat`.
    body: tuple[Step, ...] = ()

    @classmethod
    def from_json(cls, document: Json) -> Step:
        """Invert `dataclasses.asdict`."""
        body = tuple(map(cls.from_json, document["body"]))
        return cls(**document | {"targets": tuple(document["targets"]), "body": body})


def plan_text(steps: Iterable[Step], names: Mapping[str, str]) -> str:
    """Return the value of `-do`. `names` maps labels to the model's server names."""
    return "; ".join(_inline(step, names) for step in steps)


def _inline(step: Step, names: Mapping[str, str]) -> str:
    if step.verb == "wait":
        return f"wait {step.amount}s"
    if step.verb == "repeat":
        return f"repeat {step.amount} steps [{', '.join(_mapping(inner, names) for inner in step.body)}]"
    words = [step.verb, *(names.get(target, target) for target in step.targets)]
    for keyword, value in {"with": step.replacement, "zone": step.zone, "as": step.bind}.items():
        if value:
            words += [keyword, value]
    return " ".join(words + ["voter"] * step.voter)


def _mapping(step: Step, names: Mapping[str, str]) -> str:
    [target] = step.targets
    binding = f", as: {step.bind}" if step.bind else ""
    return f"{{{step.verb}: {names.get(target, target)}{binding}}}"
