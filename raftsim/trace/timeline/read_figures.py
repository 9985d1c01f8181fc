"""Compute a run's figures from its trace."""

from collections.abc import Sequence

from raftsim.trace import events
from raftsim.trace.record import Record
from raftsim.trace.timeline.cluster_watch import STOPS, TRANSFER_REQUEST, ClusterWatch
from raftsim.trace.timeline.figures import Figures, InjectedFault
from raftsim.trace.timeline.leader_watch import LeaderWatch, Window
from raftsim.trace.timeline.measurement import Intervention, measure
from raftsim.trace.timeline.write_stalls import TimedRequest


class TraceFigures:
    """Call `note` with every record. Faults have the names that the trace gives them, such as `cut`."""

    def __init__(self) -> None:
        self._cluster = ClusterWatch()
        self._interventions: list[Intervention] = []

    def note(self, record: Record) -> None:
        now, name, fields = record.time, record.node, record.fields
        match record.kind:
            case events.START:
                self._cluster.stopped(now, name)
                self._add(now, None)
                if snapshot := fields["snapshot"]:
                    self._cluster.configured(name, snapshot["config"]["voters"], snapshot["config"]["outgoing"])
            case events.ROLE:
                self._cluster.role_changed(now, name, fields["role"], fields["term"], fields["leader"])
            case events.CONFIG:
                self._cluster.configured(name, fields["config"]["voters"], fields["config"]["outgoing"])
            case events.COMMIT:
                self._cluster.committed(now, name, fields["index"])
            case events.PAUSE:
                self._cluster.paused(now, name)
                self._add(now, InjectedFault("pause", name, now))
            case events.RESUME:
                self._cluster.resumed(now, name)
                self._add(now, None)
            case events.FAULT:
                self._note_fault(now, fields)
            case events.SEND if fields["type"] == "AppendReply":
                self._cluster.replied(name, fields["src"])
            case kind if kind in STOPS:
                self._cluster.stopped(now, name)
            case _ if watch := self._cluster.leaders.get(name):
                _note_leader_event(self._cluster, watch, record)

    def result(self, end_s: float, writes: Sequence[TimedRequest] = ()) -> Figures:
        return measure(self._cluster.leadership(end_s), self._interventions, writes, end_s)

    def _note_fault(self, now: float, words: Sequence[str]) -> None:
        started, ended = self._cluster.fault_injected(now, words)
        if started is not None:
            self._add(now, InjectedFault(started.name, started.target[0] if len(started.target) == 1 else "", now))
        elif ended:
            self._add(now, None)

    def _add(self, now: float, fault: InjectedFault | None) -> None:
        self._interventions.append(Intervention(Window(now, now), fault))


def _note_leader_event(cluster: ClusterWatch, watch: LeaderWatch, record: Record) -> None:
    now = record.time
    match record.kind, record.fields:  # Other implementations' messages have no rounds.
        case events.SEND, {"type": "Append", "round": int(round)}:
            watch.sent_heartbeat(now, round)
        case events.DELIVER, {"type": "AppendReply", "ok": True, "round": int(round), "term": watch.term}:
            cluster.acknowledged(now, watch, record.fields["src"], round, record.fields["index"])
        case events.WRITE, {"first_index": first_index, "entries": entries} if entries:
            watch.appended(now, first_index + len(entries) - 1)
        case events.REQUEST, [number, request] if request["type"] == TRANSFER_REQUEST:
            watch.transfer_requested(now, number)
        case events.OUTCOME, [number, _]:
            watch.request_ended(now, number)
