"""Reports, the shrinker's meter, the counter, and checkpoints agree on when a fault starts and ends."""

from dataclasses import dataclass

import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.agent_swarm.agent_run import execute
from raftsim.bughunt.shrink.fault_meter import FaultMeter
from raftsim.bughunt.single_run.fault_counter import FaultCounter
from raftsim.faults.fault import InstantFault, ServerFault
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.processes import Wipe
from raftsim.report import sections
from raftsim.report.report_model import Trace, Traffic
from raftsim.report.story import story
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.world import World
from raftsim.trace.active_faults import ActiveFaults
from raftsim.trace.events import FAULT, PAUSE, RESUME, Event
from raftsim.trace.record import Record
from raftsim.trace.timeline.read_faults import Faults
from tests.bughunt.agent_swarm import plans
from tests.faults.test_catalog import IN_STEPS, example


@dataclass(frozen=True)
class Hiccup(ServerFault):
    """A fault that no other module knows about."""

    name = "hiccup"
    delay_s: float

    def inject(self, world, _earlier, /):
        world._record_fault(self.name, self.server, repr(self.delay_s))

    @classmethod
    def clear(cls, world, server, _remaining, /):
        world._record_fault(cls.name, server, repr(0.0))


@dataclass(frozen=True)
class Rattle(DiskFault):
    name = "rattle"

    def inject(self, world, _earlier, /):
        world.disk(self.server)._record(self.name)


@dataclass(frozen=True)
class Blip(InstantFault):
    name = "blip"

    def inject(self, world, _earlier, /):
        world._record_fault(self.name, self.server)


def reported(events):
    faults = Faults()
    for event in events:
        faults.note(Record(event.time, 0, event.node, event.kind, None, event.subject))
    faults.finish()
    return Trace(("n1", "n2", "n3"), events[-1].time, 0, (), tuple(faults.spans), (), Traffic({}, {}, 0, 0, 0))


def observe(observer_class, events):
    observer = observer_class()
    for event in events:
        observer.observe(event)
    return observer


def metered(events):
    return observe(FaultMeter, events).condition(events[-1].time, 1.0, 3).active_faults


def inject_and_clear(fault):
    """Inject a fault at 1 s and clear it at 2 s. Return the events before it was cleared, and all events."""
    events = []
    world = World(3, seed=1, disk=DiskModel(form=BYTES), observers=[events.append])
    world.run(1)
    row = world.faults.inject(fault)
    world.run(1)
    during = list(events)
    world.faults.clear([row])
    return during, events


def written(*lines):
    """Return `fault` events that are one second apart, starting at 1 s."""
    return [Event(float(time), "", FAULT, tuple(line.split(","))) for time, line in enumerate(lines, 1)]


def sentences(events):
    return [" ".join(line.text.split()) for line in story(reported(events))[0]]


@pytest.mark.parametrize(
    ("fault", "family", "name"), [(Hiccup("n2", 0.25), "hiccup", "hiccup"), (Rattle("n2"), "disk", "disk rattle")]
)
def test_new_fault_needs_no_rule(fault, family, name):
    during, after = inject_and_clear(fault)
    assert (metered(during), metered(after)) == ({family: 1}, {})
    assert observe(FaultCounter, after).counts == {name: 1}
    for events, to_s in (during, None), (after, 2):
        (span,) = reported(events).faults
        assert (span.server, span.what, span.from_s, span.to_s) == ("n2", family, 1, to_s)
    assert name in str(sections.faults(reported(after)))


def test_new_instant_fault_needs_no_rule():
    _, events = inject_and_clear(Blip("n2"))
    assert observe(FaultCounter, events).counts == {"blip": 1}
    assert sentences(events) == ["n2 is affected by the 'blip' fault."]


@pytest.mark.parametrize("kind", IN_STEPS)
def test_catalog_fault_records_its_start_and_end(kind):
    fault = example(kind)
    during, after = inject_and_clear(fault)
    assert observe(FaultCounter, during).counts == observe(FaultCounter, after).counts != {}
    assert metered(during)
    assert isinstance(fault, InstantFault) or set(metered(after)) <= {"down"}  # a disk fault can stop its server
    spans = [span for span in reported(after).faults if span.from_s == 1]
    assert {span.server for span in spans} == {"n2"}
    assert all(span.to_s is not None for span in spans)


@pytest.mark.parametrize(
    ("start", "end"),
    [
        ("disk,n1,slow,50", "wipe,n1"),
        ("disk,n1,full,0", "stale data,n1"),
        ("disk,n1,fail,sync,EIO", "attach disk,n1,n2"),
        ("disk,n1,slow,50", "disk,n1,slow,1"),
        ("disk,n1,stall,60", "disk,n1,repair"),
        ("disk,n1,stall,60", "disk,n1,mend"),  # before 0.7.0
        ("clock,n1,2.0,0.0", "clock,n1,1.0,0.0"),
        ("link,n1,n2,loss=0.5", "link,n1,n2,None"),
        ("dns,n1,fail", "dns,*,repair"),
        ("paused apply,n1,1", "paused apply,n1,0"),
    ],
)
def test_fault_ends_everywhere(start, end):
    events = written(start, end)
    assert [(span.from_s, span.to_s) for span in reported(events).faults] == [(1, 2)]
    assert metered(events[:1])
    assert not metered(events)


@pytest.mark.parametrize(
    ("lines", "periods", "checkpoint"),
    [
        (["disk,n1,slow,5", "disk,n1,slow,9"], [(1, 2), (2, None)], ["disk,n1,slow,9"]),
        (["disk,n1,slow,5", "disk,n1,slow,5"], [(1, None)], ["disk,n1,slow,5"]),
        (["disk,n1,stall,9", "disk,n1,stall,1"], [(1, 10)], ["disk,n1,stall,7.0"]),
        (["disk,n1,stall,0.5", "disk,n1,repair"], [(1, 1.5)], []),
        (["clog,n1,n2,9", "clog,n1,n2,0.5"], [(1, 2), (2, 2.5)], []),
        (["disk,n1,fail,/data/server/x,EIO"], [(1, 1)], []),
        (["disk,n1,trap,wal", "say,Hello,n1 0.1 0.2", "operator,upgrade", "hold,any,any,any,None"], [], []),
    ],
)
def test_report_and_checkpoint_agree(lines, periods, checkpoint):
    events = written(*lines)
    assert [(span.from_s, span.to_s) for span in reported(events).faults] == periods
    active = ActiveFaults()
    for event in events:
        active.note(event.time, event.subject)
    assert [",".join(words) for words in active.as_events(3.0)] == checkpoint


@pytest.mark.parametrize("kind", IN_STEPS)
def test_both_tiers_record_the_same_start_and_end(kind):
    events = []
    with AgentWorld(seed=1, observers=[events.append]) as world:
        world.run(1)
        row = world.faults.inject(example(kind))
        world.run(1)
        world.faults.clear([row])

    def periods(events):
        spans = reported([event for event in events if event.kind in (FAULT, PAUSE, RESUME)]).faults
        return [(span.server, span.what, span.from_s, span.to_s) for span in spans]

    _, protocol_events = inject_and_clear(example(kind))
    assert periods(events) == periods(protocol_events)
    counts = observe(FaultCounter, events).counts
    if kind is Wipe:  # The protocol tier also records the kill, and its digests depend on that.
        counts["crash"] += 1
    assert counts == observe(FaultCounter, protocol_events).counts


@pytest.mark.parametrize(
    ("action", "arguments"), [("reject_connections", {}), ("drop_messages", {"peer": "all", "direction": "out"})]
)
def test_overlapping_agent_faults_end_with_the_last_one(action, arguments):
    steps = [plans.fault(3, action, "follower", 1, **arguments), plans.fault(3.5, action, "same", 1, **arguments)]
    events = []
    execute(plans.plan_of(*steps), [events.append])
    assert [(span.from_s, span.to_s) for span in reported(events).faults if span.from_s < 5] == [(3, 4.5)]


def test_unrecorded_duration_is_not_shown_as_zero():
    events = written("drop messages,n1,n2", "reject connections,n3")
    assert sentences(events) == [
        "The link from n1 to n2 drops messages for an unknown time.",
        "n3 is affected by the 'reject connections' fault (n3 rejects connections) for an unknown time.",
    ]
    assert str(sections.faults(reported(events))).count("not recorded") == 2
