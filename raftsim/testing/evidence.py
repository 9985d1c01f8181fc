"""What a property test's examples did, and which parts of the test therefore proved nothing."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from raftsim.scenario.model.call_outcome import REJECTED
from raftsim.server.requests import OK
from raftsim.sim.hash_seed_check import REPLAY
from raftsim.testing.derived_names import rule_name

# The kinds of action
REQUEST: Final = "request"
FAULT: Final = "fault"
STEP: Final = "step"  # any other step that may be skipped
CHECK: Final = "check"

NO_EFFECT: Final = "no effect"
BUILT_IN: Final = "built-in rules"  # the source of the actions that the test's author didn't choose

_MAX_REASONS: Final = 20  # for each result
_MAX_REASON_CHARS: Final = 300
_MANY_ATTEMPTS: Final = 20  # A step can be impossible a few times by chance, such as while there's no leader.
_GENERATED: Final = {FAULT: "generated faults", STEP: "generated steps", REQUEST: "generated membership changes"}


Location = tuple[str, int]  # a file and a line


class Action(NamedTuple):
    """`source` is the rule or setting that caused the action. `target` is a fault's selector.

    `is_generated` means that one of raftsim's strategies chose the action, rather than the test's author.
    """

    source: str
    kind: str
    name: str
    target: str = ""
    is_generated: bool = False


class Gap(NamedTuple):
    """A part of a test that had no effect. Only a skipped check makes the pass wrong. The others may be intended."""

    message: str
    is_skipped_check: bool = False
    source: str = ""


@dataclass
class Tally:
    """The results of an action's attempts, and the reasons for those that weren't OK."""

    results: Counter[str] = field(default_factory=Counter)
    reasons: defaultdict[str, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))  # by result

    def add(self, result: str, reason: str = "") -> None:
        self.results[result] += 1
        if result != OK:
            self._add_reason(result, (reason or result)[:_MAX_REASON_CHARS], 1)

    def merge(self, other: Tally) -> None:
        self.results += other.results
        for result, reasons in other.reasons.items():
            for reason, count in reasons.items():
                self._add_reason(result, reason, count)

    def explain(self) -> str:
        """Count the attempts, and give a reason for the failures. A method's own rejection says the most."""
        [(result, _)] = self.results.most_common(1)
        [(reason, _)] = self.reasons[REJECTED if self.results[REJECTED] else result].most_common(1)
        results = f" ({_list_counts(self.results)})" if len(self.results) > 1 or result == REJECTED else ""
        return f"{_count(self.results.total(), 'attempt')}{results}: {reason}"

    def _add_reason(self, result: str, reason: str, count: int) -> None:
        reasons = self.reasons[result]
        if reason in reasons or len(reasons) < _MAX_REASONS:
            reasons[reason] += count


@dataclass
class Evidence:
    """The totals of one or more passing examples. `rule_runs` also lists the user's rules that didn't run.

    `class_calls` has each method's calls without a cluster, which all examples share. `locations` says where each
    source is defined, and its key "" stands for the whole test.
    """

    examples: int = 0
    actions: defaultdict[Action, Tally] = field(default_factory=lambda: defaultdict(Tally))
    rule_runs: Counter[str] = field(default_factory=Counter)
    events: Counter[str] = field(default_factory=Counter)  # by singular noun
    ignored_settings: set[str] = field(default_factory=set)
    skipped_hooks: set[str] = field(default_factory=set)
    tiers: set[str] = field(default_factory=set)
    notes: dict[str, str] = field(default_factory=dict)  # by subject, so that similar notes appear once
    class_calls: dict[str, Tally] = field(default_factory=dict)
    locations: dict[str, Location] = field(default_factory=dict)

    def merge(self, other: Evidence) -> None:
        self.class_calls = other.class_calls or self.class_calls
        self.locations |= other.locations
        self.notes = other.notes | self.notes
        self.skipped_hooks |= other.skipped_hooks
        self.ignored_settings |= other.ignored_settings
        self.tiers |= other.tiers
        self.examples += other.examples
        self.rule_runs.update(other.rule_runs)
        self.events.update(other.events)
        for action, tally in other.actions.items():
            self.actions[action].merge(tally)

    def outcomes(self) -> dict[str, Counter[str]]:
        """Return the outcomes of each source's requests."""
        outcomes: defaultdict[str, Counter[str]] = defaultdict(Counter)
        for action, tally in self.actions.items():
            if action.kind == REQUEST:
                outcomes[action.source] += tally.results
        return dict(outcomes)

    def faults(self) -> Counter[str]:
        """Return how many steps with each kind of fault took effect."""
        faults: Counter[str] = Counter()
        for action, tally in self.actions.items():
            if action.kind == FAULT and tally.results[OK]:
                faults[action.name] += tally.results[OK]
        return faults

    def summary(self) -> tuple[str, ...]:
        """Return a line about the requests, a line about what the cluster went through, and then any others."""
        results = {rule: _count(runs, "run") for rule, runs in self.rule_runs.items()}
        results |= {source: _list_counts(outcomes) for source, outcomes in self.outcomes().items()}
        sources = sorted(results, key=lambda source: (source == BUILT_IN, source))
        requests = [f"{source}: {results[source]}" for source in sources]
        events = ", ".join(_count(count, noun) for noun, count in self.events.items())
        faults = _list_counts(self.faults()) or "none"
        notes = [f"note: {note}" for note in sorted(self.notes.values())]
        if self.class_calls:
            total = sum(tally.results.total() for tally in self.class_calls.values())
            methods = [f"{name}: {_list_counts(tally.results) or 'none'}" for name, tally in self.class_calls.items()]
            notes.insert(0, "; ".join([f"without a cluster: {_count(total, 'call')}", *methods]))
        return "; ".join([_count(self.examples, "example"), *requests]), f"faults: {faults}; {events}", *notes

    def gaps(self) -> Iterator[Gap]:
        """Yield each of the user's rules, requests, faults, and checks that never had an effect."""
        yield from map(Gap, sorted(self.ignored_settings))
        yield from (Gap(message, is_skipped_check=True) for message in sorted(self.skipped_hooks))
        if REPLAY in self.notes:  # A state machine's side effects may rule out the replay, so the pass isn't wrong.
            yield Gap(self.notes[REPLAY])
        derived = {rule_name(method): tally for method, tally in self.class_calls.items() if tally.results}
        for rule, runs in self.rule_runs.items():
            if not runs and rule not in derived:
                yield Gap(f"{rule} never ran. Check its preconditions and bundles, or raise max_examples", source=rule)
        for rule, class_tally in derived.items():
            tally = Tally()
            for part in (class_tally, *(each for action, each in self.actions.items() if action.source == rule)):
                tally.merge(part)
            if not tally.results[OK]:
                yield Gap(f"{rule} never succeeded in {tally.explain()}", source=rule)
        successful = {(action.source, action.kind) for action, tally in self.actions.items() if tally.results[OK]}
        for action, tally in self._chosen_actions().items():
            if action.source == BUILT_IN or action.source in derived or tally.results[OK]:
                continue
            is_one_of_many = action.kind in (FAULT, STEP) and (action.source, FAULT) in successful
            if tally.results.total() >= _MANY_ATTEMPTS or not is_one_of_many:
                subject = f"{action.name} {action.target}".strip()
                failure = {REQUEST: "never succeeded", CHECK: "never ran"}.get(action.kind, "never took effect")
                message = f"{action.source}: {subject} {failure} in {tally.explain()}"
                yield Gap(message, is_skipped_check=action.kind == CHECK, source=action.source)

    def _chosen_actions(self) -> dict[Action, Tally]:
        """Return the actions as the test's author chose them, which makes all generated actions of a kind one action.

        No number of attempts shows that a single generated step is useless. Hypothesis repeats parts of its examples,
        so every attempt may come at a point where the step is impossible.
        """
        tallies: defaultdict[Action, Tally] = defaultdict(Tally)
        for action, tally in self.actions.items():
            chosen = Action(action.source, action.kind, _GENERATED[action.kind]) if action.is_generated else action
            tallies[chosen].merge(tally)
        return tallies


def _count(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def _list_counts(counts: Counter[str]) -> str:
    return ", ".join(f"{count:,} {name}" for name, count in counts.most_common())
