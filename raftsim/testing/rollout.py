"""Upgrades and rolls back the servers of a stateful test's example, in the ways that the manual allows."""

from collections.abc import Mapping
from random import Random
from typing import Any, Final

from raftsim.replicated.calls import Call
from raftsim.replicated.examples import Examples, typed_arguments
from raftsim.replicated.methods import Method
from raftsim.replicated.schema import methods_of
from raftsim.server.requests import OK
from raftsim.sim.version_pair import require_adapter
from raftsim.sim.versions import CURRENT, PREVIOUS, ROLLBACK, UPGRADE
from raftsim.testing.derived_names import derived_methods, rule_name
from raftsim.testing.evidence import BUILT_IN, NO_EFFECT, STEP, Action
from raftsim.testing.machine_factory import factory_for
from raftsim.testing.tested_cluster import TestedCluster

_MAX_SWITCHES: Final = 6  # An example must stay short enough to be saved as a scenario.


def previous_methods(test: Any) -> dict[str, Method]:
    """Return the previous version's methods that a test class derives calls to. Raises TypeError."""
    state: Any = require_adapter(factory_for(test.previous_machine)()).state
    methods = methods_of(state.__class__)
    names = set(derived_methods(test))
    if test.derive_calls is True:  # This includes the methods that the current version has lost.
        names |= {name for name in methods if not hasattr(test, rule_name(name))}
    return {name: method for name, method in methods.items() if name in names}


class Rollout:
    """Moves one server at a time to another version, while it calls the previous version's `methods`.

    Once every server is upgraded for good, `is_finished` is true, and callers may use what the current version adds.
    """

    def __init__(self, cluster: TestedCluster, methods: Mapping[str, Method]) -> None:
        reference = cluster._context.target.reference
        assert reference is not None
        assert reference.versions is not None
        self.is_finished = False
        self.methods = methods
        self._cluster = cluster
        self._commands = [method for method in methods.values() if method.is_command]
        self._reference = reference
        self._versions = reference.versions
        self._rng = Random(cluster.seed)
        self._switches = 0
        cluster._before_request = self._prepare_for

    @property
    def can_switch(self) -> bool:
        return not self.is_finished and self._switches < _MAX_SWITCHES

    def switch(self, number: int) -> None:
        """Upgrade a server, or roll it back if it's upgraded."""
        self._switches += 1
        name = self._cluster.names[number % len(self._cluster.names)]
        self._move(name, CURRENT if self._versions.deployed(name) == PREVIOUS else PREVIOUS)

    def postpones(self, request: bytes | tuple[Any, ...]) -> bool:
        """Return whether to skip a derived call, so that half of the examples keep both versions until the end."""
        return not self.is_finished and self._cluster.seed % 2 == 1 and self._versions.is_new(request)

    def finish(self) -> None:
        """Upgrade every server. First, try a rollback if the example hasn't had one."""
        if self.is_finished:
            return
        self.is_finished = True
        cluster, versions = self._cluster, self._versions
        with cluster._recorder.attributing_to(BUILT_IN):
            if not versions.changes[ROLLBACK]:
                name = self._rng.choice(cluster.names)
                self._send_call()
                self._move(name, CURRENT)
                self._move(name, PREVIOUS)
            for name in sorted(cluster.names, key=lambda name: name == cluster.leader):
                self._move(name, CURRENT)

    def end_example(self) -> None:
        """Finish the rollout in a repaired cluster, and add what the servers went through to the evidence."""
        self.finish()
        self._cluster.repair()
        evidence = self._cluster._recorder.evidence
        for change in (UPGRADE, ROLLBACK):
            count = evidence.events[change] = self._versions.changes[change]
            # The evidence has a note about a rollback that the classes rule out.
            result = OK if count or self._versions.has_forced_upgrade else NO_EFFECT
            reason = "no server had data by then. Set derive_calls, or send a command that both versions have"
            evidence.actions[Action("previous_machine", STEP, change)].add(result, reason)

    def _prepare_for(self, request: bytes | tuple[Any, ...]) -> None:
        if not self.is_finished and self._versions.is_new(request):
            self.finish()

    def _move(self, name: str, version: str) -> None:
        cluster = self._cluster
        if self._versions.deployed(name) == version:
            return
        cluster.deploy(name, version=version)
        if cluster.status(name) is None:
            return  # The server is down or paused, and that fault isn't ours to end.
        cluster.fault({"stop": name})
        self._send_call()
        cluster.fault({"restart": name})
        if cluster.leader is None:
            cluster.run("1s")
        self._send_call()

    def _send_call(self) -> None:
        if not self._commands:
            return
        method = self._rng.choice(self._commands)
        examples = Examples(self._reference.users_object(), lambda: self._rng.getrandbits(8), extremes=False)
        if (arguments := examples.arguments(method)) is not None:
            self._cluster.send(Call(method.function, **typed_arguments(method, arguments)))
