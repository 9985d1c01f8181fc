"""Searches for a sequence of calls that fails a check, and collects the sequences that get furthest."""

from collections import Counter, defaultdict
from collections.abc import Hashable
from dataclasses import dataclass, field
from random import Random
from time import process_time
from typing import Any, Final

from raftsim.machine.base import InvalidRequest
from raftsim.machine.user_errors import USER_ERRORS, CannotReplay, describe_error
from raftsim.replicated.examples import typed_arguments
from raftsim.replicated.markers import marker_of
from raftsim.replicated.methods import Method
from raftsim.replicated.values import codec_of
from raftsim.server.requests import OK, REFUSED
from raftsim.sim.hash_seed_check import NOT_REPLAYED, REPLAY
from raftsim.testing.class_search.checked_instance import (
    CallFailed,
    CheckedInstance,
    EncodedCall,
    Response,
    Subject,
    encoded,
    replay_elsewhere,
)
from raftsim.testing.class_search.code_paths import Path, Traced, constants_in
from raftsim.testing.class_search.extreme_calls import ExtremeCalls
from raftsim.testing.class_search.known_values import KnownValues
from raftsim.testing.class_search.recipes import Choice, Chooser, Recipe
from raftsim.testing.class_search.scalars import Scalars
from raftsim.testing.class_search.sequence import CallSequence, Step, essential_steps
from raftsim.testing.class_search.shrink import Failure, Shrinker, failure_of
from raftsim.testing.class_search.templates import NoArguments, Templates
from raftsim.testing.evidence import Tally

CALLS_PER_EXAMPLE: Final = 500
_MIN_CALLS: Final = 1000
_BYTES_PER_CALL: Final = 2000  # A call counts once more for this much state, which each check has to copy.
_CPU_S_PER_CALL: Final = 0.005  # Only a class with slow methods reaches this, which makes the search unrepeatable.
_EXTREME_SHARE: Final = 0.125  # of the limit, as extra calls
_WANTED_SUCCESSES: Final = 100  # of each command
_CALLS_PER_REPLAY: Final = 1500
_SEQUENCE_CALLS: Final = (6, 6, 12, 12, 12, 20, 20, 20, 40, 100)
_TARGETED_CALLS: Final = (3, 3, 6, 12)
_TRIALS: Final = 5  # to find arguments for a call
_FIRST_TRIALS: Final = 8  # while the method has rarely succeeded
_TRIAL_WORK: Final = 0.2
_RARE: Final = 10  # A rejection is always checked until its path has been taken this often.
_MAX_PREFIX_CALLS: Final = 40
MAX_START_CALLS: Final = 30  # A failing example must fit in a scenario file.
_MAX_GROWTH_BYTES: Final = 20_000
_KEPT: Final = 8  # recipes for each path, and sequences for each method
_MINIMIZED_SUCCESSES: Final = (1, 2, 4, 8, 16)
_MAX_REPEATS: Final = 8


@dataclass
class Findings:
    """`starts` are sequences of commands that lead to deep states, and `notes` are by subject."""

    failure: Failure | None = None
    starts: list[list[EncodedCall]] = field(default_factory=list)
    tallies: dict[str, Tally] = field(default_factory=dict)
    notes: dict[str, str] = field(default_factory=dict)


def search_calls(subject: Subject, examples: int, seed: int = 0) -> Findings:
    """Search for as long as suits a test with that many examples."""
    return _Search(subject, Random(seed)).run(max(_MIN_CALLS, CALLS_PER_EXAMPLE * examples))


class _Search:
    def __init__(self, subject: Subject, rng: Random) -> None:
        self._subject = subject
        self._rng = rng
        self._methods = list(subject.methods.values())
        self._findings = Findings(tallies={name: Tally() for name in subject.methods})
        initial = CheckedInstance(subject)
        self._initial_state = initial.state
        self._max_bytes = initial.size_bytes + _MAX_GROWTH_BYTES
        codecs = [codec for method in self._methods for codec in method.parameters.values()]
        self._scalars = Scalars(codec.shape for codec in (codec_of(initial.state.__class__), *codecs))
        constants = constants_in(type(initial.state))
        self._words = {constant for constant in constants if isinstance(constant, str)}
        self._templates = Templates(rng, self._scalars)
        self._chooser = Chooser(rng, self._scalars, self._templates, constants, self._try_call)
        # By method and whether the call succeeded, and then by path
        self._recipes: defaultdict[tuple[Method, bool], dict[Path, list[Recipe]]] = defaultdict(dict)
        # By the last command that changed the state, and the next method
        self._outcomes: defaultdict[tuple[Method | None, Method], list[int]] = defaultdict(lambda: [1, 2])
        self._enablers: defaultdict[Method, list[list[Step]]] = defaultdict(list)  # after which it got furthest
        self._furthest: Counter[Method] = Counter()  # the longest path of a method that has yet to succeed
        self._hits: Counter[Hashable] = Counter()
        self._prefixes: dict[Hashable, list[Step]] = {}  # the shortest known way to each behavior
        self._extreme_calls = ExtremeCalls(self._scalars)
        self._unreplayed: list[list[EncodedCall]] = []
        self._work = 0.0  # in calls
        self._work_at_discovery = 0.0
        self._sequence: CallSequence

    def run(self, limit: int) -> Findings:
        deadline_s = process_time() + limit * _CPU_S_PER_CALL
        while self._methods and not self._is_done(limit) and not self._findings.failure:
            try:
                self._run_sequence(deadline_s)
            except CallFailed as error:
                self._fail(self._sequence.instance.calls, error, replays=False)
            if sum(map(len, self._unreplayed)) >= _CALLS_PER_REPLAY:
                self._replay()
            if process_time() > deadline_s:
                self._findings.notes["slow"] = "the test without a cluster ended early, because the methods are slow"
                break
        self._replay()
        if not self._findings.failure:
            self._try_extremes(self._work + limit * _EXTREME_SHARE, deadline_s)
        self._findings.starts = self._starts()
        return self._findings

    def _try_extremes(self, work_limit: float, deadline_s: float) -> None:
        for checked, calls in self._extreme_calls.sequences():
            if self._work >= work_limit or process_time() > deadline_s:
                return
            instance = CheckedInstance(self._subject, checked)
            try:
                for call in calls:
                    self._count(call.method, instance.run(call))
            except CallFailed as error:
                self._fail(instance.calls, error, replays=False)
                return
            replayed = len(checked) + len(self._subject.history)
            self._work += replayed / 10 + len(calls) * (1 + instance.size_bytes / _BYTES_PER_CALL)

    def _is_done(self, limit: int) -> bool:
        """Stop early if nothing new turns up, and continue for longer while a command has only a few successes."""
        successes = [self._successes(method) for method in self._methods if method.is_command]
        if any(0 < count < _WANTED_SUCCESSES for count in successes) or (0 in successes and self._work < limit):
            return self._work >= 2 * limit
        return self._work >= limit or self._work - self._work_at_discovery > max(self._work_at_discovery, limit / 6)

    def _successes(self, method: Method) -> int:
        return self._findings.tallies[method.name].results[OK]

    def _run_sequence(self, deadline_s: float) -> None:
        rng = self._rng
        prefix, target = self._prefix()
        sequence = self._sequence = CallSequence(self._subject, KnownValues(self._scalars, self._words), prefix)
        self._chooser.start_sequence(len(prefix))
        self._work += 1 + (len(prefix) + len(self._subject.history)) / 5
        # Each sequence neglects some methods, so that the others can pile up their effects.
        weights = {method: rng.choice((0.2, 1, 1, 2)) * self._need(method) for method in self._methods}
        if target is not None:
            weights[target] = 3 * max(weights.values())
        allows_extremes = rng.random() < 0.25
        failed: Counter[Method] = Counter()  # since the state last changed
        for _ in range(rng.choice(_SEQUENCE_CALLS if target is None else _TARGETED_CALLS)):
            chance, length = rng.random(), len(sequence.steps)
            if chance < 0.04 and sequence.steps:
                self._check(rng.choice(sequence.steps[-6:]).call)  # as a client that doesn't know the outcome might
            elif chance < 0.1 and sequence.steps:
                self._repeat(sequence.steps[-rng.randint(1, 3) :])
            else:
                last = sequence.steps[-1].call.method if sequence.steps else None
                outcomes = [self._outcomes[last, method] for method in weights]
                odds = [
                    weight * (ok / total) ** 0.5 * 0.3 ** failed[method]
                    for (method, weight), (ok, total) in zip(weights.items(), outcomes, strict=True)
                ]
                [method] = rng.choices(list(weights), odds)
                is_ok = self._call_method(method, is_extreme=allows_extremes and rng.random() < 0.2)
                self._outcomes[last, method][0] += is_ok
                self._outcomes[last, method][1] += 1
                failed[method] += 1
            if len(sequence.steps) > length:
                failed.clear()
            if sequence.instance.size_bytes > self._max_bytes or process_time() > deadline_s:
                break
        self._unreplayed.append(sequence.instance.calls)

    def _need(self, method: Method) -> float:
        """Return a weight from 0 to 1, which falls as the method succeeds."""
        return (1 if method.is_command else 0.5) * 30 / (self._successes(method) + 30)

    def _prefix(self) -> tuple[list[Step], Method | None]:
        """Choose how a sequence starts: with nothing, after a rare behavior, or before a method's rare success."""
        rng, chance = self._rng, self._rng.random()
        if chance < 0.08 or not self._prefixes:
            return [], None
        if chance < 0.7 and self._enablers:
            [method] = rng.choices(list(self._enablers), [self._need(method) ** 2 for method in self._enablers])
            steps = rng.choice(self._enablers[method])
            return steps[: max(0, len(steps) - rng.choice((0, 0, 0, 1, 2, 4)))], method
        behavior = min(rng.choices(list(self._prefixes), k=3), key=self._hits.__getitem__)
        self._hits[behavior] += 3
        return self._prefixes[behavior], None

    def _repeat(self, steps: list[Step]) -> None:
        """Go through a cycle of commands until one fails, as it takes to reach a limit."""
        # Otherwise, the commands that always succeed would fill the state.
        if self._rng.random() > max(self._need(step.call.method) for step in steps):
            return
        for step in steps * self._rng.choice((2, 4, 12)):
            if not self._call_method(step.call.method, step.recipe):
                return

    def _call_method(self, method: Method, repeated: Recipe | None = None, *, is_extreme: bool = False) -> bool:
        """Look for arguments with which a method succeeds, and return whether there were any."""
        rng, sequence = self._rng, self._sequence
        stays = repeated is not None or rng.random() < 0.5
        best: tuple[int, Recipe] | None = None
        is_new = self._successes(method) < _RARE
        trials = _FIRST_TRIALS if is_new else _TRIALS
        is_detailed = is_new or rng.random() < 0.35
        for trial in range(trials):
            try:
                if repeated is not None and not trial:
                    recipe = repeated
                elif best is not None and rng.random() < (0.6 if is_new else 0.3):
                    recipe = self._chooser.mutated(method, best[1])
                else:
                    recipe = self._recipe(method, explores=not trial)
            except NoArguments:
                self._findings.tallies[method.name].add(REFUSED, "no valid arguments were found")
                break
            choice = self._chooser.follow(method, recipe, sequence.known, stays=stays)
            self._work += _TRIAL_WORK * (1 + sequence.instance.size_bytes / _BYTES_PER_CALL)
            if (call := encoded(method, choice.arguments)) is None:
                continue
            if sequence.has_extremes or choice.has_huge_number:
                return self._check(call, choice, is_extreme=True)
            tried = sequence.try_on_copy(method, call.arguments(), by_instruction=is_detailed)
            is_rejected = _is_declared(method, tried.value) and not sequence.has_changed_copy()
            if is_rejected and self._hits[method, tried.path] >= _RARE and (trial < trials - 1 or rng.random() < 0.8):
                self._keep(self._recipes[method, False].setdefault(tried.path, []), choice.recipe)
            elif not is_rejected and is_extreme and (extreme := self._with_extreme(call)):
                sequence.reset_copy()
                return self._check(extreme, is_extreme=True)
            elif self._check(call, choice, tried):
                return True
            if best is None or len(tried.path) >= best[0]:  # A longer path has usually passed more of the checks.
                best = len(tried.path), choice.recipe
        self._work += _TRIAL_WORK
        return False

    def _recipe(self, method: Method, *, explores: bool) -> Recipe:
        """With `explores`, favor a new recipe. Otherwise, a method that's easy to satisfy would get no variety."""
        rng, chooser = self._rng, self._chooser
        successful, rejected = self._recipes[method, True], self._recipes[method, False]
        if explores and rng.random() < 0.4:
            return chooser.new_recipe(method)
        if successful and rng.random() < 0.9:
            recipe = rng.choice(rng.choice(list(successful.values())))
            return chooser.mutated(method, recipe) if rng.random() < (0.7 if explores else 0.2) else recipe
        if rejected and rng.random() < 0.8:
            return chooser.mutated(method, rng.choice(rejected[max(rng.choices(list(rejected), k=2), key=len)]))
        return chooser.new_recipe(method)

    def _with_extreme(self, call: EncodedCall) -> EncodedCall | None:
        arguments = call.json_arguments() | self._templates.extreme_argument(call.method)
        try:
            return encoded(call.method, typed_arguments(call.method, arguments))
        except USER_ERRORS:
            return None

    def _check(
        self, call: EncodedCall, choice: Choice | None = None, tried: Traced | None = None, *, is_extreme: bool = False
    ) -> bool:
        """Run a call with every check, learn from it, and return whether it succeeded. Raises CallFailed."""
        sequence, method = self._sequence, call.method
        self._work += 1 + sequence.instance.size_bytes / _BYTES_PER_CALL
        response = sequence.instance.run(call)
        path, result = tried or sequence.try_on_copy(method, call.arguments())
        self._count(method, response, result)
        is_ok = response.kind == OK
        behaviors: list[Hashable] = [(method, path), (method, is_ok, choice and choice.status)]
        arguments = choice.arguments if choice else call.arguments()
        if is_ok and not (is_extreme or sequence.has_extremes):
            self._extreme_calls.add_success([*(step.call for step in sequence.steps), call], path)
        if response.changed_state:
            if self._successes(method) == 1:
                self._enablers.pop(method, None)
            self._add_enabler(method, sequence.steps)
            # The result may be a part of the state, which later calls change.
            step = Step(call, choice.recipe if choice else Recipe(arguments, {}), arguments, self._scalars.copy(result))
            behaviors.append((method, min(sequence.add(step), _MAX_REPEATS)))
            behaviors += dict.fromkeys(sequence.known.statuses())
            sequence.has_extremes |= is_extreme
            if self._successes(method) in _MINIMIZED_SUCCESSES and not sequence.has_extremes:
                self._add_minimal_enabler(method)
        elif is_ok:
            sequence.known.add_call(method.name, arguments, result)
        elif not self._successes(method) and len(path) >= self._furthest[method]:
            if len(path) > self._furthest[method]:
                self._enablers.pop(method, None)
            self._furthest[method] = len(path)
            self._add_enabler(method, sequence.steps)
        if choice is not None:
            self._keep(self._recipes[method, is_ok].setdefault(path, []), choice.recipe)
            if is_ok:
                self._chooser.note_success(choice.recipe)
        for behavior in behaviors:
            self._note(behavior)
        return is_ok

    def _count(self, method: Method, response: Response, result: Any = None) -> None:
        reason = describe_error(result) if isinstance(result, BaseException) and response.kind != OK else ""
        self._findings.tallies[method.name].add(response.kind, reason)
        if response.kind == REFUSED and not isinstance(response.value, InvalidRequest):
            note = f"a request was refused because query raised {describe_error(response.value)}"
            self._findings.notes.setdefault(f"query {type(response.value).__name__}", note)

    def _add_minimal_enabler(self, method: Method) -> None:
        steps = self._sequence.steps
        if len(steps) < 2 * _MAX_PREFIX_CALLS:
            self._work += len(steps) ** 2 / 100 * (1 + self._sequence.instance.size_bytes / _BYTES_PER_CALL)
            steps = essential_steps(self._initial_state, steps)
            if failure := failure_of(self._subject, [step.call for step in steps], replays=False):
                self._sequence.instance.calls = failure.calls
                raise failure.error
            self._add_enabler(method, steps[:-1])

    def _add_enabler(self, method: Method, steps: list[Step]) -> None:
        """Prefer short sequences. They have small states, in which the right record is easier to find."""
        if not self._sequence.has_extremes and len(steps) < _MAX_PREFIX_CALLS:
            kept = self._enablers[method]
            kept.append(list(steps))
            if len(kept) > _KEPT:
                del kept[max(self._rng.sample(range(len(kept)), 3), key=lambda position: len(kept[position]))]

    def _keep(self, recipes: list[Recipe], recipe: Recipe) -> None:
        recipes.append(recipe)
        if len(recipes) > _KEPT:
            del recipes[self._rng.randrange(_KEPT)]

    def _note(self, behavior: Hashable) -> None:
        steps = self._sequence.steps
        if not self._hits[behavior]:
            self._work_at_discovery = self._work
        self._hits[behavior] += 1
        known = self._prefixes.get(behavior)
        if not self._sequence.has_extremes and 0 < len(steps) < (len(known) if known else _MAX_PREFIX_CALLS):
            self._prefixes[behavior] = list(steps)

    def _try_call(self, method: Method, arguments: dict[str, Any]) -> object:
        self._work += _TRIAL_WORK
        return self._sequence.probe(method, arguments)

    def _replay(self) -> None:
        sequences, self._unreplayed = self._unreplayed, []
        for calls in sequences:
            if self._findings.failure or REPLAY in self._findings.notes:
                return
            try:
                replay_elsewhere(self._subject, calls)
            except CallFailed as error:
                self._fail(calls, error, replays=True)
            except CannotReplay as error:
                self._findings.notes[REPLAY] = f"{NOT_REPLAYED}: {error}"

    def _fail(self, calls: list[EncodedCall], error: CallFailed, *, replays: bool) -> None:
        self._findings.failure = Shrinker(self._subject, self._scalars, Failure(calls, error), replays=replays).shrink()

    def _starts(self) -> list[list[EncodedCall]]:
        """Return the short prefixes that aren't the beginning of another one."""
        starts = {tuple(step.call for step in steps[:MAX_START_CALLS]): None for steps in self._prefixes.values()}
        beginnings = {start[:length] for start in starts for length in range(len(start))}
        return [list(start) for start in starts if start not in beginnings]


def _is_declared(method: Method, outcome: object) -> bool:
    marker = marker_of(method.function)
    return marker is not None and isinstance(outcome, marker.raises)
