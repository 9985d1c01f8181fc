"""Everything that the grader needs to know about one trial. Servers are identified by their index."""

from dataclasses import dataclass, field

from tests.trials.cluster import Json
from tests.trials.truth import Truth

SURVEY_FILE = "survey.json"  # What `why` observed, in the directory of each view.
# The plan stops one voter. "At risk" says that writes continue, and "safe" that they survive another failure.
_TOLERANCE_BY_OUTCOME = {"no-fault-tolerance": 1, "safe": 2}


@dataclass(frozen=True)
class View:
    """raftsim's verdicts with one kind of access, and the measurements around them."""

    before: Truth
    after: Truth
    why: Json  # Empty if the output wasn't JSON.
    plan_outcome: str = ""

    @property
    def why_tolerance(self) -> int:
        return self.why.get("Tolerance") or 0

    @property
    def plan_tolerance(self) -> int:
        return _TOLERANCE_BY_OUTCOME.get(self.plan_outcome, 0)


@dataclass(frozen=True)
class Record:
    description: str
    fault: str | None
    victims: list[int]
    views: dict[str, View]  # "full", then "limited"
    stopped: list[int] = field(default_factory=list)  # As many working voters as `why` or a model said could fail.
    survived: bool = True  # Whether a write succeeded without those voters.

    @classmethod
    def from_json(cls, document: Json) -> Record:
        """Invert `dataclasses.asdict`, ignoring the keys that the runner adds."""
        views = {
            name: View(**view | {"before": Truth.from_json(view["before"]), "after": Truth.from_json(view["after"])})
            for name, view in document["views"].items()
        }
        return cls(
            description=document["description"],
            fault=document["fault"],
            victims=document["victims"],
            views=views,
            stopped=document["stopped"],
            survived=document["survived"],
        )
