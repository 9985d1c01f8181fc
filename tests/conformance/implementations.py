"""Adapters that send any request, fault, or repair to both tiers of simulation and both fixtures."""

import asyncio
import time
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from random import Random

from raftsim.faults.kinds.clocks import DriftClock
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import ChangeLinks, ClogLinks, Cut, CutLinks, Isolate, LinkChange, Partition
from raftsim.faults.kinds.processes import Outage, Pause
from raftsim.faults.table import Repair
from raftsim.scenario import Cluster
from raftsim.scenario.language.write_faults import fault_steps, repair_step
from raftsim.scenario.model.operator_calls import OUTCOME, Reply, outcome_of
from raftsim.scenario.model.target import TargetError
from raftsim.testing import ClusterError, simulate
from raftsim.testing.cluster_reuse import Pool
from tests.conformance.scripted import Blocking

AGENT, PROTOCOL, VIRTUAL, LIVE = "agent", "protocol", "virtual_cluster", "raftsim_cluster"
UNSUPPORTED = "unsupported"
PATIENCE_S = 60
SETTLE_S = 0.3  # virtual time for a change to reach every server
# With these timeouts, a busy machine doesn't cause elections.
LIVE_HEAD = {"name": "conformance", "cluster": {"election": [4, 6]}}


def run_on(implementation, body, directory=None, **cluster_options):
    """Call `body` with the adapter for a new cluster of three servers."""
    if implementation == VIRTUAL:

        async def main(cluster):
            await asyncio.to_thread(body, Fixture(Blocking(cluster, asyncio.get_running_loop())))

        simulate(main, require_effects=False)  # The suite looks for its own evidence of each fault.
    elif implementation == LIVE:
        with closing(Pool(directory)) as pool:
            body(LiveFixture(pool.acquire(LIVE_HEAD)))
    else:
        options = {"raft_protocol": 2, **cluster_options}
        with closing(Cluster.simulated(tier=implementation, cluster=options, disks={"form": "bytes"})) as cluster:
            body(Tier(cluster))


def _link_keys(fault):
    """Return a fault's keys in a `link` step, without the ends of the link."""
    if isinstance(fault, ClogLinks):
        return {"clog": fault.for_s}
    properties = fault.properties() if isinstance(fault, LinkChange) else {}
    return {key: value.draw(Random(0)) if key == "delay" else value for key, value in properties.items()}


class Adapter:
    """`cluster` has the public methods, and `target` is the scenario target behind them."""

    is_live = False

    def __init__(self, cluster, target):
        self.cluster = cluster
        self.target = target

    def leader(self):
        return self.cluster.wait_for_leader(within=PATIENCE_S)

    def wait(self, condition, limit_s=PATIENCE_S):
        """Return whether the condition became true in time."""
        deadline = self.cluster.now + limit_s
        while not condition():
            if self.cluster.now > deadline:
                return False
            self.sleep(0.05)
        return True

    def settle(self):
        if not self.is_live:  # No delay is long enough for live servers, so they're polled instead.
            self.sleep(SETTLE_S)

    def status(self, name):
        self.target.discard_statuses()
        return self.target.statuses()[name]


class Tier(Adapter):
    def __init__(self, cluster):
        super().__init__(cluster, cluster._context.target)

    def sleep(self, seconds):
        self.cluster.run(seconds)

    def send(self, name, call):
        ticket = self.target.call(name, call)
        assert self.target.wait(lambda: ticket.reply is not None, PATIENCE_S), call
        return ticket.reply

    def streams(self, name, call):
        try:
            ticket = self.target.call(name, call)
            return not self.target.wait(lambda: ticket.reply is not None, SETTLE_S)
        except TargetError:
            return UNSUPPORTED

    def inject(self, fault):
        if isinstance(fault, DriftClock):  # Only a scenario's head can specify it.
            self.target.fault_table.inject(fault)
        elif isinstance(fault, LinkChange):
            for src, dst in sorted(fault.targets):
                self.cluster.link({"from": src, "to": dst, **_link_keys(fault)})
        elif isinstance(fault, Isolate):  # `fault_steps` would use a partition.
            self.cluster.isolate(fault.server)
        else:
            for step in fault_steps(fault, self.cluster.names):
                self._run(step)

    def repair(self, family, server):
        self._run(repair_step(Repair(family, server)))

    def clear_faults(self):
        self.cluster.clear_faults()

    def _run(self, step):
        ((verb, value),) = step.items()
        getattr(self.cluster, verb)(value)


class Fixture(Adapter):
    def __init__(self, cluster):
        super().__init__(cluster, cluster._context.target)

    def sleep(self, seconds):
        time.sleep(seconds)

    def send(self, name, call):
        with self._response(name, call) as response:
            return Reply(response.status, response.read(), outcome_of(response.status, response.headers[OUTCOME]))

    def streams(self, name, call):
        with self._response(name, call) as response:
            return response.status == 200 and response.chunked

    @contextmanager
    def _response(self, name, call):
        address = self.cluster.http_address(name).removeprefix("http://")
        with closing(HTTPConnection(address, timeout=PATIENCE_S)) as connection:
            connection.request(call.method, call.target, call.body)
            with connection.getresponse() as response:
                yield response

    def inject(self, fault):
        """Use only public methods. Raises ClusterError if the fault is unsupported."""
        if isinstance(fault, CutLinks | ClogLinks | ChangeLinks):
            for src, dst in sorted(fault.targets):
                assert self.cluster.inject(fault.name, src, to=dst, **_link_keys(fault)) == src
        elif isinstance(fault, DriftClock):
            self.cluster.inject(fault.name, fault.server, drift=fault.rate - 1)
        elif isinstance(fault, Partition):  # `inject` would choose a random server.
            self.cluster.partition(fault.servers[:1])
        else:
            server = getattr(fault, "server", "")
            arguments = {parameter.key: getattr(fault, name) for name, parameter in fault.parameters().items()}
            assert self.cluster.inject(fault.name, server, **arguments) == server

    def repair(self, family, server):
        cluster = self.cluster
        methods = {
            Outage: lambda: cluster.restart(server),
            Pause: lambda: cluster.resume(server),
            DiskFault: lambda: cluster.disk(server, repair=True),
            Cut: cluster.heal,
        }
        methods.get(family, cluster.clear_faults)()

    def clear_faults(self):
        try:
            self.cluster.clear_faults()
        except ClusterError as error:
            if "failed to start" not in str(error):  # The suite observes that the server is down.
                raise


class LiveFixture(Fixture):
    is_live = True
