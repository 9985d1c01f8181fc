"""The search: makes a failing scenario smaller as long as it still fails by the same judge."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations
from textwrap import wrap
from typing import Any, Final

from raftsim.agent.import_state_machine import relative_to
from raftsim.bughunt.mutants.mutant import flag
from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.shrink.play_candidate import Play, Played, is_the_same
from raftsim.bughunt.shrink.swarm_replay import Record, Replay, Replayed
from raftsim.check.ddmin import ddmin
from raftsim.scenario.language.read_scenario import folder_of
from raftsim.scenario.language.yaml_fields import DURATION, SECONDS
from raftsim.scenario.language.yaml_output import ORDER, Document, Step, duration, read, verb_of, with_steps, write
from raftsim.scenario.library import shell_word
from raftsim.scenario.model.scenario_model import Cluster

# Runs candidates in a copy of the package with a mutant, or in this one. The results are plain data.


class CandidateRunner:
    """The functions that play runs, from the package with that mutant, or from this one for an empty id."""

    def __init__(self, mutant: str = "") -> None:
        there = package(mutant)
        self.mutant = mutant
        self.record: Record = there.module("bughunt.shrink.swarm_replay").record
        self.play: Play = there.module("bughunt.shrink.play_candidate").play
        self.replay: Replay = there.module("bughunt.shrink.swarm_replay").replay

    def is_to_blame(self, judge: str, run: Callable[[CandidateRunner], Played | Replayed | None]) -> bool:
        """Whether the mutant causes this failure: the same `run` without it must not fail by `judge`.

        Without a mutant this is always true, and no run is played.
        """
        if not self.mutant:
            return True
        healthy = run(CandidateRunner())
        return healthy is None or healthy.judge != judge


# Simplifications of a scenario at one place: one server, key, item, number or time less, or a smaller one.

WORLD: Final = tuple(key for key in ORDER if key not in ("name", "about", "violates", "machine", "steps", "expect"))
COUNTS: Final = ("put", "count", "keys", "clients", "limit", "fill", "cut_power", "slow")
FEW: Final = 10
TIMES_S: Final = (0.01, 0.1, 1.0)
_GONE: Final = object()


def places(document: Document) -> Iterator[Document]:
    """The variants of the document with one item less, or a smaller one. Whole steps are not left out here."""
    for key in WORLD:
        if key in document:
            rest = {name: value for name, value in document.items() if name != key}
            if not (key == "cluster" and "nodes" in document[key]):
                yield rest
            for value in _simpler(document[key], key, times=False):
                yield {**document, key: value} if value else rest
    expect = document.get("expect")
    if expect:
        rest = {name: value for name, value in document.items() if name != "expect"}
        yield rest
        yield from ({**document, "expect": value} for value in _simpler(expect, "expect", times=False) if value)
    for number, step in enumerate(document["steps"]):
        for other in _simpler_steps(step):
            yield {**document, "steps": [*document["steps"][:number], other, *document["steps"][number + 1 :]]}


def fewer_servers(document: Document) -> Iterator[Document]:
    """The variants with one or two servers less. The rest is renumbered, unless the file itself names the servers."""
    nodes = document.get("cluster", {}).get("nodes", Cluster().nodes)
    names = list(Cluster.numbered(nodes)) if isinstance(nodes, int) else [server["id"] for server in nodes]
    for count in (1, 2):
        for gone in combinations(reversed(names), count):
            if len(gone) < len(names):
                yield _without_servers(document, nodes, names, set(gone))


def _without_servers(document: Document, nodes: Any, names: list[str], gone: set[str]) -> Document:
    left = [name for name in names if name not in gone]
    renamed = dict(zip(left, Cluster.numbered(len(left)), strict=True)) if isinstance(nodes, int) else {}
    steps = [other for step in document["steps"] if (other := _without(step, gone)) is not _GONE]
    smaller = with_steps(document, steps)
    expect = _without(smaller.pop("expect", []), gone)
    smaller |= {} if expect is _GONE or not expect else {"expect": expect}
    smaller = _renamed(smaller, renamed)
    less = len(left) if isinstance(nodes, int) else [server for server in nodes if server["id"] in left]
    return {**smaller, "cluster": {**smaller.get("cluster", {}), "nodes": less}}


def _without(value: Any, gone: set[str]) -> Any:
    """The rest of a value when these servers are removed from it."""
    if isinstance(value, list):
        left = [item for item in (_without(item, gone) for item in value) if item is not _GONE]
        return left if left or not value else _GONE
    if isinstance(value, dict):
        items = {key: _without(item, gone) for key, item in value.items() if key not in gone}
        items = {key: item for key, item in items.items() if not (item is _GONE and key in ("via", "not"))}
        return items if items and _GONE not in items.values() else _GONE
    return _GONE if value in gone else value


def _renamed(value: Any, names: dict[str, str]) -> Any:
    if isinstance(value, list):
        return [_renamed(item, names) for item in value]
    if isinstance(value, dict):
        return {names.get(key, key): _renamed(item, names) for key, item in value.items()}
    return names.get(value, value) if isinstance(value, str) else value


def _simpler_steps(step: Step) -> Iterator[Step]:
    verb = verb_of(step)
    for key in step:
        if key != verb:
            yield {name: value for name, value in step.items() if name != key}
        yield from ({**step, key: value} for value in _simpler(step[key], key, times=True))


def _simpler(value: Any, key: str, *, times: bool) -> Iterator[Any]:
    """Simpler variants of the value at `key`. `times`: durations may become shorter, too."""
    if isinstance(value, dict):
        if key == "put" and value.keys() == {"count"}:
            yield value["count"]
        for name in value:
            if name != "nodes":
                yield {other: item for other, item in value.items() if other != name}
        for name, item in value.items():
            yield from ({**value, name: other} for other in _simpler(item, name, times=times))
    elif isinstance(value, list):
        for number, item in enumerate(value):
            if len(value) > 1:
                yield value[:number] + value[number + 1 :]
            yield from ([*value[:number], other, *value[number + 1 :]] for other in _simpler(item, key, times=times))
    elif isinstance(value, int) and not isinstance(value, bool) and key in COUNTS:
        less = [1, int(_rounded(value / 2, 1)), value - 1 if value <= FEW else int(_rounded(value, 1))]
        yield from dict.fromkeys(number for number in less if 0 < number < value)
    elif times and isinstance(value, str) and (match := DURATION.fullmatch(value)) and match[2] in SECONDS:
        yield from _shorter(float(match[1]) * SECONDS[match[2]], value)


def _shorter(seconds: float, text: str) -> Iterator[str]:
    """Shorter round times, the shortest first; then the same time, rounded, if that makes the text shorter."""
    for time in [time for time in TIMES_S if time < seconds] + [seconds / 2]:
        if (less := _rounded(time, 1)) < seconds:
            yield duration(less)
    for digits in (1, 2):
        if len(other := duration(_rounded(seconds, digits))) < len(text):
            yield other


def _rounded(seconds: float, digits: int) -> float:
    return float(f"{seconds:.{digits}g}")


TRIES: Final = 4  # other seeds, for a candidate that does not fail with the first one

SUFFIX: Final = "-shrunk"  # of the name of the shrunk scenario

Tell = Callable[[str], None]


class DoesNotFail(Exception):
    """The run does not fail, so it cannot be shrunk. The message is one sentence."""


class Spent(Exception):
    """The budget of runs is used up."""


@dataclass(slots=True)
class Budget:
    """The limit for the number of runs, and the number of runs so far."""

    runs: int
    done: int = 0

    @property
    def spent(self) -> bool:
        return self.done >= self.runs


@dataclass(frozen=True, slots=True)
class Failure:
    """A scenario that fails, and a run that shows the failure."""

    document: Document
    played: Played

    @property
    def text(self) -> str:
        return write(self.document)


class Shrinker:
    """`best` is the smallest failure found so far, also after `run` was interrupted.

    `start` and `first`: the first document, and its run.
    """

    def __init__(self, text: str, seed: int, runner: CandidateRunner, budget: Budget, tell: Tell) -> None:
        """Play the scenario once. Raises DoesNotFail."""
        document = {key: value for key, value in read(text).items() if key not in ("about", "paper")}
        document["name"] = f"{document['name'].removesuffix(SUFFIX)[: 64 - len(SUFFIX)]}{SUFFIX}"
        self.mutant = runner.mutant  # the id of the planted bug, empty for none
        self._runner = runner
        self._budget = budget
        self._tell = tell
        self._tried: set[tuple[str, int]] = set()
        text = write(document)
        played = runner.play(text, seed)
        if played is None or not played.judge:
            raise DoesNotFail(f"nothing is violated with seed {seed}")
        if not self._is_to_blame(text, played):
            raise DoesNotFail(f"{played.judge!r} is violated with seed {seed} without {runner.mutant} too")
        self.start = document
        self.first = played
        self.best = Failure(document, played)

    def run(self) -> bool:
        """Shrink until no part can be left out or made simpler: True, or False when the budget is spent."""
        try:
            self._without_what_follows()
            for tries in (0, TRIES):
                while self._smaller(tries):
                    pass
        except Spent:
            return False
        return True

    def seeds(self, count: int) -> int:
        """In how many of the first `count` seeds the same check fails. These runs do not count in the budget."""
        text, best = self.best.text, self.best.played
        results = [played for seed in range(count) if (played := self._runner.play(text, seed)) is not None]
        failed = [one for one in results if (one.signature, one.demand) == (best.signature, best.demand)]
        return sum(self._is_to_blame(text, played) for played in failed)

    def _without_what_follows(self) -> None:
        """Leave out the steps that the run did not reach."""
        document, step = self.best.document, self.best.played.step
        if step is not None:
            rest = {key: value for key, value in document.items() if key != "expect"}
            self._accept(with_steps(rest, document["steps"][: step + 1]), 0)

    def _smaller(self, tries: int) -> bool:
        """Try all simplifications once. Returns whether one of them succeeded."""
        before = self.best.document
        steps = before["steps"]

        def fails(numbers: Sequence[int]) -> bool:
            return bool(numbers) and self._accept(with_steps(before, [steps[number] for number in numbers]), tries)

        ddmin(range(len(steps)), fails)
        self._one_by_one(fewer_servers, tries)
        self._one_by_one(places, tries)
        return self.best.document != before

    def _one_by_one(self, options: Callable[[Document], Iterable[Document]], tries: int) -> None:
        """Accept the first option that still fails, then go on with the options of the new document, from the same
        place.
        """
        place = 0
        while True:
            candidates = list(options(self.best.document))
            while place < len(candidates) and not self._accept(candidates[place], tries):
                place += 1
            if place >= len(candidates):
                return

    def _accept(self, document: Document, tries: int) -> bool:
        """Whether the document still fails, with the present seed or one of some others. If it does, it becomes the
        best.
        """
        text = write(document)
        if text == self.best.text:
            return False
        for seed in dict.fromkeys([self.best.played.seed, *range(tries)]):
            if (text, seed) in self._tried:
                continue
            played = self._run(text, seed)
            if played is None:
                return False
            if is_the_same(self.first, played) and self._is_to_blame(text, played):
                self.best = Failure(document, played)
                return True
        return False

    def _is_to_blame(self, text: str, played: Played) -> bool:
        return self._runner.is_to_blame(played.judge, lambda runner: runner.play(text, played.seed))

    def _run(self, text: str, seed: int) -> Played | None:
        if self._budget.spent:
            raise Spent
        self._tried.add((text, seed))
        played = self._runner.play(text, seed)
        self._budget.done += played is not None
        steps = len(self.best.document["steps"])
        self._tell(f"{self._budget.done:,} of {self._budget.runs:,} runs, {steps} step{'s' * (steps != 1)}")
        return played


# The result of shrinking: a scenario file with a comment that describes its run.

SEEDS: Final = 20  # the result is played with these
ACCOUNT: Final = 24  # lines of the run, at most
_WIDTH: Final = 118


@dataclass(frozen=True, slots=True)
class Result:
    """`text` is the whole file. `failing`: how many of the first SEEDS seeds fail the same way; None: not measured."""

    file: str
    text: str
    judge: str
    reason: str
    seed: int
    steps: int
    failing: int | None
    mutant: str  # the planted bug

    @property
    def replay(self) -> str:
        return _replay(self.file, self.seed, self.mutant)

    def plain(self) -> dict[str, Any]:
        """The result for `-json`."""
        return {
            "schema": "raftsim.shrink/1",
            "file": self.file,
            "judge": self.judge,
            "reason": self.reason,
            "seed": self.seed,
            "mutant": self.mutant,
            "steps": self.steps,
            "seeds": SEEDS,
            "seeds_failing": self.failing,
            "scenario": self.text,
        }


def result_of(shrinker: Shrinker, file: str, failing: int | None) -> Result:
    """The best failure that was found, for a file of that name."""
    best, mutant = shrinker.best, shrinker.mutant
    played, document = best.played, best.document
    account = played.account
    planted = f" with the planted bug {mutant}" if mutant else ""
    if len(account) > ACCOUNT:
        account = (*account[: ACCOUNT // 2], f"{'…':>9}", *account[-ACCOUNT // 2 + 1 :])
    comment = [
        *wrap(f"Fails{planted} by the judge {played.judge!r}: {played.reason}", _WIDTH),
        "",
        *account,
        "",
        *([] if failing is None else [f"{failing} of the seeds 0 to {SEEDS - 1} fail so."]),
        f"Replay: {_replay(file, played.seed, mutant)}",
    ]
    if "machine" in document:  # found from the working directory so far
        document = {**document, "machine": relative_to(folder_of(file), document["machine"])}
    text = write(document, comment)
    return Result(file, text, played.judge, played.reason, played.seed, len(document["steps"]), failing, mutant)


def _replay(file: str, seed: int, mutant: str) -> str:
    return f"raftsim run {shell_word(file)} -seed={seed}{flag(mutant)}"
