"""A base class for stateful property tests, which saves each failure as a scenario."""

import asyncio
import sys
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import closing
from functools import lru_cache, partial
from inspect import (
    getmembers_static,
    isasyncgenfunction,
    iscoroutine,
    isfunction,
    isgeneratorfunction,
)
from itertools import compress
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final, Unpack

from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from raftsim.base.garbage_collection import rare_collections
from raftsim.base.signatures import annotations_of
from raftsim.base.tiers import PROTOCOL, Tier
from raftsim.machine.plain_class import MachineFactory
from raftsim.scenario import Head
from raftsim.scenario.incomplete_machine import require_methods
from raftsim.sim.disk import BYTES
from raftsim.testing.client_traffic import open_session
from raftsim.testing.cluster_settings import ClusterSettings, combined_head
from raftsim.testing.command_coverage import CommandCoverage
from raftsim.testing.derived_names import is_derived, is_unlisted
from raftsim.testing.evidence import BUILT_IN, Location
from raftsim.testing.evidence_totals import collecting
from raftsim.testing.examples import (
    ClusterChoices,
    cluster_choices,
    ignored_keys,
    record_events,
    show,
    start_example,
)
from raftsim.testing.hypothesis_rules import (
    CAN_RECOGNIZE_RULES,
    Function,
    LaterInitializers,
    declared_initializers,
    declared_rules,
    is_called_by_hypothesis,
    observe_rules,
    rule_functions,
)
from raftsim.testing.hypothesis_versions import (
    has_custom_profile,
    in_example,
    independent_examples,
    is_failure,
    is_shrunk_example,
    lost_feature,
)
from raftsim.testing.plain_storms import generate_plain_storm
from raftsim.testing.replica_invariants import require_not_false, watch_replicas
from raftsim.testing.saved_failure import SAVED_FAILURE, replay_hint, shrink_in_place, violated_invariant
from raftsim.testing.storms import KEYS, PREFIX, StormScope, generate_storm
from raftsim.testing.strategies import fault_steps, membership_changes
from raftsim.testing.tested_cluster import NOT_IN_SCENARIOS, Step, TestedCluster
from raftsim.testing.unmarked_invariants import unmarked_invariants
from raftsim.testing.unused_names import unused_names
from raftsim.testing.varied_setup import can_vary, varied_head
from raftsim.testing.warning_locations import class_statement, locations

if TYPE_CHECKING:
    from raftsim.testing.first_calls import Start
    from raftsim.testing.rollout import Rollout

_TEST: Final = st.runner()
_VARIANTS: Final = st.integers(0, 1000)
_STORM_SEEDS: Final = st.integers(0, 2**20)
_KEYS: Final = st.sampled_from(KEYS)
_SERVER_NUMBERS: Final = st.integers(0, 8)
_BUILT_IN_STEPS: Final = 18
_DEFAULT_EXAMPLES: Final = 100  # Hypothesis's default
_DERIVED_EXAMPLES: Final = 25
_STORM_STEPS: Final = 160  # The limit for one example, which should stay short enough to be saved as a scenario.
_FINAL_CHECKS: Final = "teardown", "the final checks"


@st.composite
def _clusters(draw: st.DrawFn) -> TestedCluster:
    test: ClusterStateMachine = draw(_TEST)
    choices = draw(cluster_choices(type(test).nodes))
    # Small batches and chunks would take too long with the amount of data that a test's own code may write.
    variant = draw(_VARIANTS) if _is_plain(type(test)) else 0
    if not type(test).derive_calls:
        # Only a plain test has variants. Any other may override `cluster_for` with an earlier signature.
        if variant:
            return test.cluster_for(**choices, variant=variant, vary_options=True)
        return test.cluster_for(**choices, variant=variant)
    from raftsim.testing.first_calls import Start, starts  # noqa: PLC0415 - imports msgspec

    test._start = Start() if _has_own_start(test) else draw(starts())
    return test.cluster_for(**choices, variant=variant, first_calls=test._start.calls(test))


@st.composite
def _storms(draw: st.DrawFn) -> list[Step]:
    test: ClusterStateMachine = draw(_TEST)
    room = (_STORM_STEPS // 2 if _has_own_data(type(test)) else _STORM_STEPS) - test._storm_step_count
    seed, scope = draw(_STORM_SEEDS), test._storm_scope()
    steps = generate_plain_storm(seed, scope, test._session) if _is_plain(type(test)) else generate_storm(seed, scope)
    del steps[room:]
    # The shrinker deletes a step by setting its byte to zero. One draw costs much less than one for each step.
    kept = draw(st.binary(min_size=len(steps), max_size=len(steps)))
    return list(compress(steps, kept))


class ClusterStateMachine(RuleBasedStateMachine):
    """Injects faults into a simulated cluster, changes its membership, and writes and reads variables.

    Subclass `ClusterStateMachine`, add rules that use `self.cluster`, and assign the subclass's `TestCase` to a name
    that starts with `Test`. Raft's invariants are checked after every event. Each example ends by repairing the
    cluster, calling `check_final_state`, running the `verify` step, and checking `expect`.

    After a pass, pytest's summary shows what the examples did. Anything that had no effect gets a `VacuousTestWarning`.
    """

    machine: ClassVar[str | MachineFactory] = ""
    """A custom state machine's class or name. Setting it disables the rules that write and read variables.

    Add a rule that sends commands. The test fails if no example has an acknowledged command.
    """

    previous_machine: ClassVar[str | MachineFactory] = ""
    """The released version of a `Replicated` machine. The servers start with it, and are upgraded and rolled back.

    The test fails if the two versions disagree on a result or on the state.
    """

    derive_calls: ClassVar[bool | Sequence[Callable[..., object]]] = False
    """Whether to derive a rule for each command and query of a `Replicated` machine, or the methods to do that for.

    The test then starts with thousands of calls to those methods without a cluster.
    """

    nodes: ClassVar[int | None] = None
    """The initial number of servers. By default, each example has three or five."""

    tier: ClassVar[Tier] = PROTOCOL
    """Set this to "agent" to simulate whole agents, which is slower."""

    cluster_settings: ClassVar[ClusterSettings] = ClusterSettings()
    """The most common settings, such as `ClusterSettings(loss="1%")`."""

    head: ClassVar[Head] = {}
    """Other top-level scenario keys, such as `clients` or `background`."""

    mutant: ClassVar[str] = ""
    """A known bug to inject into the servers."""

    failure_directory: ClassVar[str | Path] = "raftsim-failures"
    """Where to save the smallest failing example, in a file named after the class."""

    cluster: TestedCluster
    """The current example's cluster."""

    _coverage: ClassVar[CommandCoverage] = CommandCoverage("ClusterStateMachine")
    _location: ClassVar[Location | None] = None

    _rollout: Rollout | None = None

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        cls.__annotations__ = annotations_of(cls)  # Hypothesis reads every attribute, which would evaluate them.
        if cls.derive_calls:
            from raftsim.testing.derived_rules import add_derived_rules  # noqa: PLC0415 - imports msgspec

            add_derived_rules(cls)
        if cls.previous_machine:  # Another rule would change every other test's examples.
            cls.switch_version = switch_version
        inherited = cls.TestCase.settings
        # The explain phase traces every line of the simulator. Reporting one bug makes it the one that's saved.
        cls.TestCase.settings = settings(
            inherited,
            phases=[phase for phase in inherited.phases if phase is not Phase.explain],
            report_multiple_bugs=False,
            stateful_step_count=_step_count(cls, inherited.stateful_step_count),
            max_examples=_example_count(cls, inherited.max_examples),
            **independent_examples(inherited),
        )
        cls._location = class_statement(cls)
        cls._coverage = CommandCoverage(cls.__name__)
        run_test = collecting()(cls._coverage.checking(cls.TestCase.runTest))
        cls.TestCase.runTest = rare_collections()(run_test)  # type: ignore[assignment]

    def __init__(self) -> None:
        own_attributes = set(vars(self))
        super().__init__()
        self._start: Start | None = None
        self._first_calls: Sequence[str] | None = None  # None once they've been sent
        if callable(new_machine := type(self).machine):
            require_methods(new_machine())
        self._write_count = 0
        self._storm_step_count = 0
        self._session: int | None = None
        self._outer_error = sys.exception()  # The test itself may be running in an `except` block.
        self._observes_rules = observe_rules(self, _run_rule)
        if self._observes_rules:
            self._later_initializers = LaterInitializers(self, "start_cluster")
        if not in_example():
            for name, _ in getmembers_static(type(self), is_called_by_hypothesis):
                setattr(self, name, partial(_run_printed_step, self, getattr(self, name)))
        self._inherited_attributes = set(vars(self)) - own_attributes

    def cluster_for(
        self,
        variant: int = 0,
        first_calls: Sequence[str] = (),
        *,
        vary_options: bool = False,
        **choices: Unpack[ClusterChoices],
    ) -> TestedCluster:
        """Create the cluster for Hypothesis's choices. The steps that a failing test prints start with this call."""
        cls = type(self)
        head = varied_head(_head_of(cls), variant, vary_options=vary_options) if _is_varied(cls) else _head_of(cls)
        cluster = start_example(choices, head, cls.machine, cls.mutant, cls.__name__, cls.previous_machine)
        self._first_calls = first_calls if cls.derive_calls else None
        optional = {"variant": variant, "vary_options": vary_options, "first_calls": first_calls}
        arguments = {**choices, **{key: value for key, value in optional.items() if value}}
        cluster._expression = f"state.cluster_for({', '.join(f'{key}={value}' for key, value in arguments.items())})"
        recorder = cluster._recorder
        recorder.source = BUILT_IN
        if self._observes_rules:
            recorder.source = "teardown"  # Everything else runs inside a rule.
            rules = [rule for rule in rule_functions(self) if _is_users(rule) and not is_unlisted(cls, rule)]
            recorder.evidence.rule_runs.update({rule.__name__: 0 for rule in rules})
        recorder.require_check(*_FINAL_CHECKS, "call super().teardown()")
        recorder.evidence.ignored_settings.update(_ignored_settings(cls))
        recorder.evidence.skipped_hooks.update(_skipped_hooks(cls))
        recorder.evidence.notes |= {note: note for note in _lost_features(self)}
        watch_replicas(self, cluster)
        if (reference := cluster._context.target.reference) is not None:
            recorder.evidence.skipped_hooks.update(unmarked_invariants(cls, reference.users_object()))
        hooks = [hook for hook in ("set_up", "check_final_state", "teardown") if not cls._has_built_in(hook)]
        recorder.evidence.locations = locations(cls, [*recorder.evidence.rule_runs, *hooks])
        if cls.previous_machine:
            from raftsim.testing.rollout import Rollout, previous_methods  # noqa: PLC0415 - imports msgspec

            self._rollout = Rollout(cluster, previous_methods(cls))
        return cluster

    @initialize(cluster=_clusters())
    def start_cluster(self, cluster: TestedCluster) -> None:
        """Wait for a leader, and write a variable so that every example has something to lose."""
        self.cluster = cluster
        cluster.wait_for_leader(within="60s")
        if not type(self).machine:
            cluster.check({"fresh_write": True})
        if _is_plain(type(self)) and self._has_built_in("write_variable") and self._has_built_in("read_variable"):
            self._session = open_session(cluster)
        with cluster._recorder.attributing_to("set_up"):
            _completed(self, self.set_up)

    @precondition(lambda self: self._first_calls is not None)
    @invariant()  # Unlike a rule, this follows every `@initialize` rule, and doesn't use up a step.
    def send_first_calls(self) -> None:
        """Start an example of `derive_calls` with calls that were found without a cluster."""
        from raftsim.testing import first_calls  # noqa: PLC0415 - imports msgspec

        calls, self._first_calls = self._first_calls, None
        if self._start is None:
            first_calls.send_pasted_calls(self, calls or ())
        else:
            first_calls.send_found_calls(self, self._start)

    @rule(step=fault_steps())
    def inject_fault(self, step: Step) -> None:
        """Inject or clear a fault, or let time pass."""
        self.cluster.fault(step)

    @precondition(lambda self: self._has_built_in("inject_fault"))
    @rule(steps=_storms())
    def inject_storm(self, steps: list[Step]) -> None:
        """Inject several faults while requests are in flight. Overriding `inject_fault` also turns this off."""
        self._storm_step_count += len(steps)
        self.cluster._run_storm(steps)

    def _storm_scope(self) -> StormScope:
        scenario = self.cluster._scenario
        return StormScope(
            self.cluster.configuration(),
            scenario.cluster.settings,
            scenario.disks.model.form if scenario.tier == PROTOCOL else BYTES,
            prefix=f"s{self._storm_step_count}.",
            may_write=not scenario.has_custom_machine and self._has_built_in("write_variable"),
            may_read=not scenario.has_custom_machine and self._has_built_in("read_variable"),
            may_change_members=self._has_built_in("change_membership"),
        )

    @classmethod
    def _has_built_in(cls, rule_name: str) -> bool:
        return getattr(cls, rule_name) is getattr(ClusterStateMachine, rule_name)

    @rule()
    def recover(self) -> None:
        """Clear all faults and wait for the servers to converge, so that an example isn't spent without a quorum."""
        self.cluster.repair()

    @rule(step=membership_changes())
    def change_membership(self, step: Step) -> None:
        """Try to add, promote, demote, or remove servers."""
        self.cluster.fault(step)

    @precondition(lambda self: not type(self).machine)
    @rule(key=_KEYS, server=_SERVER_NUMBERS)
    def write_variable(self, key: str, server: int) -> None:
        """Try to write a value that no other write has."""
        self._write_count += 1
        self._send({"write": {PREFIX + key: f"v{self._write_count}"}}, server)

    @precondition(lambda self: not type(self).machine)
    @rule(key=_KEYS, server=_SERVER_NUMBERS)
    def read_variable(self, key: str, server: int) -> None:
        """Try to read a variable."""
        self._send({"read": PREFIX + key}, server)

    def _send(self, request: Step, server: int) -> None:
        names = self.cluster.names
        self.cluster.attempt(request, via=names[server % len(names)], within="1s")

    def set_up(self) -> Awaitable[None] | None:
        """Override this to prepare an example. The cluster has a leader, and no rule has run yet."""

    def check_final_state(self) -> Awaitable[bool | None] | bool | None:
        """Override this to check the cluster once it has been repaired and has converged. Returning False fails."""

    def teardown(self) -> None:
        """Run the final checks, or save the example if it failed. If you override this, call it with `super`."""
        if not hasattr(self, "cluster"):
            return
        try:
            try:
                if sys.exception() is self._outer_error:
                    self._run_final_checks()
            finally:
                self.cluster._end_program()
        finally:
            error = sys.exception()
            if error is not self._outer_error and is_failure(error):
                self._coverage.add_example(is_idle=False)
                self._save(violated_invariant(error))
            if not in_example():
                self.cluster.close()

    def _run_final_checks(self) -> None:
        self.cluster._recorder.source = BUILT_IN
        self.cluster.repair()
        if self._rollout is not None:
            self._rollout.end_example()
        with self.cluster._recorder.attributing_to("check_final_state"):
            require_not_false("check_final_state", _completed(self, self.check_final_state))
        # The step is impossible if no command was acknowledged.
        self._coverage.add_example(is_idle=not self.cluster.try_step({"verify": True}))
        self.cluster.check_expectations()
        self.cluster._recorder.add_check(*_FINAL_CHECKS)
        if in_example():
            record_events(self.cluster._recorder.total())

    def _save(self, violated: str = "") -> None:
        """Save this example. Hypothesis runs the smallest one last, so it replaces the others."""
        if self.cluster._program is not None:
            show(f"# No scenario was saved, because {NOT_IN_SCENARIOS}.")
            show("# To replay this example, rerun the test or paste the steps above.")
            return
        path = Path(self.failure_directory) / f"{type(self).__name__}.yaml"
        hint = replay_hint(path, self.cluster.seed, self.mutant)
        assert self.cluster._recording is not None
        self.cluster._recording.allow_faults_without_effect()
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            SAVED_FAILURE.check(path)
            self.cluster.save_scenario(path, hint)
        except (OSError, ValueError) as error:
            show(f"Can't save this example as a scenario: {error}")
            return
        try:
            if violated and is_shrunk_example():
                seed = shrink_in_place(path, self.cluster.seed, self.mutant, violated)
                if seed is not None:
                    hint = replay_hint(path, seed, self.mutant)
                    show(f"# The scenario was shrunk further, so it violates {violated!r} in fewer steps than these.")
        finally:  # Ctrl-C or a test's timeout leaves the original file.
            show(hint)
            show("The scenario omits your Python assertions. If one failed, rerun this test or paste the steps above.")


@precondition(lambda test: test._rollout is not None and test._rollout.can_switch)
@rule(server=_SERVER_NUMBERS)
def switch_version(test: ClusterStateMachine, server: int) -> None:
    """Upgrade a server, or roll it back if it's upgraded."""
    assert test._rollout is not None
    test._rollout.switch(server)


def _head_of(test: type[ClusterStateMachine]) -> Head:
    head = test.head
    if isinstance(test.cluster_settings, ClusterSettings):  # An older test may use the name for its own data.
        head = combined_head(test.cluster_settings, head)
    return head if test.tier == PROTOCOL else {**head, "tier": test.tier}


def _has_storms(test: type[ClusterStateMachine]) -> bool:
    return test._has_built_in("inject_fault") and test._has_built_in("inject_storm")


def _is_varied(test: type[ClusterStateMachine]) -> bool:
    return _has_storms(test) and can_vary(_head_of(test))


def _is_plain(test: type[ClusterStateMachine]) -> bool:
    """Return whether the test has no code that could notice other settings or more requests."""
    return _is_varied(test) and not _has_own_data(test)


def _has_own_data(test: type[ClusterStateMachine]) -> bool:
    """Return whether the test has a state machine, or any method that could write."""
    own_classes = set(test.__mro__) - set(ClusterStateMachine.__mro__)
    return bool(test.machine) or any(isfunction(value) for own in own_classes for value in vars(own).values())


def _step_count(test: type[ClusterStateMachine], inherited: int) -> int:
    """Shorten the examples of a test that only has the built-in rules, because one storm is worth many steps."""
    default: int = settings.get_profile("default").stateful_step_count
    if inherited not in (default, _BUILT_IN_STEPS):
        return inherited
    has_own_rules = not CAN_RECOGNIZE_RULES or any(_is_users(function) for function in declared_rules(test))
    return _BUILT_IN_STEPS if _has_storms(test) and not has_own_rules else default


def _example_count(test: type[ClusterStateMachine], inherited: int) -> int:
    """Run fewer examples if every call is derived, because the calls without a cluster have tested the class."""
    is_default = inherited == _DEFAULT_EXAMPLES and not has_custom_profile()
    is_all_derived = test.derive_calls and not _has_own_rules(test)
    return _DERIVED_EXAMPLES if is_default and is_all_derived else inherited


def _has_own_rules(test: type[ClusterStateMachine]) -> bool:
    """Return whether the test has a rule that's neither built in nor derived."""
    return not CAN_RECOGNIZE_RULES or any(_is_users(rule) and not is_derived(rule) for rule in declared_rules(test))


def _has_own_start(test: ClusterStateMachine) -> bool:
    """Return whether a test with `derive_calls` has code that may expect the initial state."""
    cls = type(test)
    return _has_own_rules(cls) or not cls._has_built_in("set_up") or any(map(_is_users, declared_initializers(cls)))


@lru_cache(maxsize=16)
def _ignored_settings(test: type[ClusterStateMachine]) -> tuple[str, ...]:
    messages = ignored_keys(test.head, test.nodes)
    if CAN_RECOGNIZE_RULES:
        messages += unused_names(test, ClusterStateMachine)
    named_settings: object = test.cluster_settings
    if not isinstance(named_settings, ClusterSettings):
        messages.append("cluster_settings has no effect, because it isn't a ClusterSettings")
    return tuple(messages)


def _skipped_hooks(test: type[ClusterStateMachine]) -> list[str]:
    return [
        f"{hook.__name__} never runs, because it's a generator"
        for hook in (test.set_up, test.check_final_state)
        if isasyncgenfunction(hook) or isgeneratorfunction(hook)
    ]


def _lost_features(test: ClusterStateMachine) -> Iterator[str]:
    if not CAN_RECOGNIZE_RULES:
        yield lost_feature("misspelled settings and hooks aren't detected")
    if not test._observes_rules:
        yield lost_feature("your rules are counted as built-in, and an @initialize rule may run before start_cluster")


def _is_users(function: Function) -> bool:
    return function.__module__ != __name__


def _run_rule(test: object, function: Function, call: Callable[[], object]) -> object:
    """Run a rule, and attribute its requests and faults to it. A mixin's rule may also run in other tests."""
    if not isinstance(test, ClusterStateMachine) or not test._observes_rules:
        return call()
    test._later_initializers.note_start(function)
    if not hasattr(test, "cluster"):
        return call()
    recorder, name = test.cluster._recorder, function.__name__
    if name in recorder.evidence.rule_runs:
        recorder.evidence.rule_runs[name] += 1
    with recorder.attributing_to(name if _is_users(function) else BUILT_IN):
        return _completed(test, call)


def _completed(test: ClusterStateMachine, function: Function, /, *args: object, **arguments: object) -> Any:
    """Call a rule or a hook, and run it in virtual time if it's async, unless another coroutine will await it."""
    result = function(*args, **arguments)
    if not iscoroutine(result) or _is_loop_running():
        return result
    with closing(result):  # Python warns about a coroutine that couldn't start.
        return test.cluster._started_program().run(result)


def _is_loop_running() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def _run_printed_step(test: ClusterStateMachine, rule: Function, /, *args: object, **arguments: object) -> object:
    """Run a rule as the steps that Hypothesis prints call it, which is without `await` or a guaranteed `teardown`."""
    try:
        return _completed(test, rule, *args, **arguments)
    except BaseException:
        if hasattr(test, "cluster") and test.cluster._program is not None and not _is_loop_running():
            test.cluster._end_program()
        raise
