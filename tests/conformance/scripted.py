"""Adapters for the interfaces that scripts use: scenario files, `Cluster`, and the two fixtures.

Every adapter has the methods of `PythonCluster`. Requests return "ok", "refused", or "unknown".
"""

import asyncio
import inspect
import json

from raftsim.scenario import BadScenario, Cluster, Ended
from raftsim.scenario.language.load import parse
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import RunContext
from raftsim.scenario.steps.run_report import Report
from raftsim.testing import ClusterError

PATH = "demo"  # the only variable that the dashboard writes
WITHIN = "1m"


class PythonRequests:
    """The calls that are spelled the same for `Cluster` and the fixtures."""

    def __init__(self, cluster):
        self.cluster = cluster

    def leader(self, other_than=""):
        return self.cluster.wait_for_leader(other_than, within=WITHIN)

    def restart(self, name):
        self.cluster.restart(name)

    def isolate(self, name):
        self.cluster.isolate(name)

    def add(self):
        return self.cluster.add_peer(within=WITHIN).kind

    def promote(self, name):
        return self.cluster.promote_peer(name, within=WITHIN).kind

    def remove(self, name, within=WITHIN):
        return self.cluster.remove_peer(name, within=within).kind

    def configuration(self):
        configuration = self.cluster.configuration()
        return set(configuration.voters), set(configuration.non_voters)

    def commit_index(self):
        return self.cluster.commit_index()

    def write(self, value, within=WITHIN):
        return self.cluster.write(PATH, value, within).kind

    def read(self):
        """Return the variable's value, or None if the read fails."""
        try:
            return self.cluster.value(PATH, WITHIN)
        except TimeoutError:
            return None

    def verify(self):
        self.cluster.verify()

    def use_duration(self, duration):
        self.cluster.wait_for_leader(within=duration)


class PythonCluster(PythonRequests):
    errors = (BadScenario, Ended)

    def kill(self, who):
        self.cluster.crash(who)

    def heal(self):
        self.cluster.heal("all")

    def partition(self, *groups):
        self.cluster.partition(list(groups))

    def take_vacuous_faults(self):
        """Return the faults that had no effect, and keep them from failing the run."""
        context = self.cluster._context
        faults, context.vacuous = context.vacuous, []
        return faults

    def roles(self):
        """Return the role of each server that responds."""
        return {name: status["role"] for name in self.cluster.names if (status := self.cluster.status(name))}

    def until(self, condition):
        deadline = self.cluster.now + 60
        while not condition():
            assert self.cluster.now < deadline
            self.cluster.run("50ms")


class ScenarioFile(PythonCluster):
    """Appends each step to a YAML file and runs it. A file can't return values, so `cluster` observes the run."""

    def __init__(self):
        self._text = "name: conformance\nsteps:\n  - wait: 1ms\n"
        self._output = []
        scenario = parse(self._text, "conformance.yaml")
        self._context = RunContext(SimTarget(scenario, 1), Report(scenario.name, scenario.file, 1), self._output.append)
        run_until_complete(run_phases.begin(self._context, scenario))
        super().__init__(Cluster(self._context, scenario))

    def _run(self, **step):
        text = f"{self._text}  - {json.dumps(step)}\n"
        run_until_complete(run_phases.execute(self._context, parse(text, "conformance.yaml").steps[-1]))
        self._text = text

    def _attempt(self, within=WITHIN, **request):
        self._run(attempt=request, within=within)
        return self._output[-1].text.split("  ")[1].partition(":")[0]

    def leader(self, other_than=""):
        self._run(until={"leader": "one", "not": [other_than]} if other_than else {"leader": "one"})
        return self.cluster.leader

    def kill(self, who):
        self._run(crash=who)

    def restart(self, name):
        self._run(restart=name)

    def isolate(self, name):
        self._run(isolate=name)

    def heal(self):
        self._run(heal="all")

    def partition(self, *groups):
        self._run(partition=groups)

    def add(self):
        return self._attempt(add=1)

    def promote(self, name):
        return self._attempt(promote=name)

    def remove(self, name, within=WITHIN):
        return self._attempt(within, remove=name)

    def commit_index(self):
        index = super().commit_index()
        self._run(check={"committed": index})
        return index

    def write(self, value, within=WITHIN):
        return self._attempt(within, write={PATH: value})

    def read(self):
        return self._context.requests.operations()[-1].output if self._attempt(read=PATH) == "ok" else None

    def verify(self):
        self._run(verify=True)

    def use_duration(self, duration):
        self._run(until={"leader": "one"}, within=duration)


class LiveFixture(PythonRequests):
    errors = (ClusterError,)

    def kill(self, who):
        self.cluster.kill(who)

    def heal(self):
        self.cluster.heal()

    def partition(self, *groups):
        self.cluster.partition(*groups)

    def roles(self):
        return {status.name: status.role for status in self.cluster.status() if status.role}

    def until(self, condition):
        self.cluster.wait_until(condition, within=WITHIN)


class VirtualFixture(LiveFixture):
    """Create this on the simulation's event loop, and use it from another thread."""

    def __init__(self, cluster):
        super().__init__(Blocking(cluster, asyncio.get_running_loop()))

    def until(self, condition):
        super().until(lambda: asyncio.to_thread(condition))


class Blocking:
    """Turns an object's coroutine methods into blocking ones."""

    def __init__(self, wrapped, loop):
        self._wrapped = wrapped
        self._loop = loop

    def __getattr__(self, name):
        member = getattr(self._wrapped, name)
        if not inspect.iscoroutinefunction(member):
            return member
        return lambda *args, **options: asyncio.run_coroutine_threadsafe(member(*args, **options), self._loop).result()
