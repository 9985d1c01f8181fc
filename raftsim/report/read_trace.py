"""Build the content of a report from a trace."""

from collections import Counter

from raftsim.base.tiers import AGENT, PROTOCOL, Tier
from raftsim.check.violation import Violation as CheckerViolation
from raftsim.report.client_results import with_write_stall
from raftsim.report.read_configurations import Configurations
from raftsim.report.read_invariants import Evidence
from raftsim.report.read_scenes import Scenes
from raftsim.report.report_model import UNDELIVERED, Clients, Trace, Traffic
from raftsim.report.requests import Requests
from raftsim.trace.client_history import Decode
from raftsim.trace.events import COMMIT, DELIVER, DROP, SEND, SYNCED
from raftsim.trace.file import TraceReader
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names
from raftsim.trace.timeline.figures import Figures
from raftsim.trace.timeline.read_faults import Faults
from raftsim.trace.timeline.read_figures import TraceFigures
from raftsim.trace.timeline.read_roles import Roles


def read_trace(
    path: str,
    violation: CheckerViolation | None,
    decode: Decode,
    end_s: float = 0.0,
    *,
    tier: Tier = PROTOCOL,
    figures: Figures | None = None,
) -> tuple[Trace, Clients | None]:
    """Read the trace at `path`, and return the report's trace data and client results. Raises BadTrace.

    `violation` is the run's first violation. `decode` splits a command into its parts. `end_s` is when the run
    ended, which can be long after its last event. Pass `figures` if the run measured them, because a trace only has
    the servers' view of the writes.
    """
    roles = Roles()
    faults = Faults()
    traffic = _TrafficCounter()
    configurations = Configurations()
    evidence = Evidence(violation)
    requests = Requests()
    scenes = Scenes()
    measured = TraceFigures()
    collectors = (roles, faults, traffic, configurations, evidence, requests, scenes, measured)
    with TraceReader(path) as trace:
        names = Names(trace.header.servers)
        for record in trace:
            names.learn(record)
            for collector in collectors:
                collector.note(record)
            end_s = max(end_s, record.time)
    roles.finish()
    faults.finish()
    selected_scenes, omitted = scenes.finish(names)
    # Some servers never send or receive a message, so also look for them in the spans.
    all_servers = names.ids.keys() | {span.server for span in (*roles.spans, *faults.spans)}
    is_partial = not trace.header.scenario
    trace_model = Trace(
        servers=(*trace.header.servers, *sorted(all_servers - trace.header.servers.keys())),
        end_s=end_s,
        events=trace.ending.events,
        roles=tuple(roles.spans),
        faults=tuple(faults.spans),
        elections=roles.elections(names),
        traffic=traffic.result(tier, is_partial=is_partial),
        invariants=evidence.result(path, names, trace.ending.judged),
        configurations=configurations.result(names),
        change_results=configurations.change_results(names),
        scenes=selected_scenes,
        scenes_left_out=omitted,
        is_partial=is_partial,
        figures=figures or measured.result(end_s, requests.timed()),
    )
    return trace_model, with_write_stall(requests.result(end_s, decode), trace_model.figures)


class _TrafficCounter:
    """Counts messages, entries, syncs, and commits."""

    def __init__(self) -> None:
        self._sent: Counter[str] = Counter()
        self._lost: Counter[str] = Counter()
        self._undelivered: set[int | None] = set()  # SEND events with no delivery or loss so far
        self._entries = self._syncs = self._committed = 0

    def note(self, record: Record) -> None:
        if record.kind == SEND:
            self._sent[record.fields["type"]] += 1
            self._entries += len(record.fields.get("entries", ()))
            self._undelivered.add(record.seq)
        elif record.kind == DELIVER:
            self._undelivered.discard(record.cause)
        elif record.kind == DROP:
            self._undelivered.discard(record.cause)
            self._lost[record.fields[1]] += 1
        elif record.kind == SYNCED:
            self._syncs += 1
        elif record.kind == COMMIT:
            self._committed = max(self._committed, record.fields["index"])

    def result(self, tier: Tier, *, is_partial: bool) -> Traffic:
        """Return the totals, with message types and loss reasons sorted by descending frequency."""
        sent = dict(self._sent.most_common())
        lost = dict(self._lost.most_common())
        if tier == AGENT and self._undelivered:  # an agent can't tell which messages a broken connection lost
            lost[UNDELIVERED] = len(self._undelivered)
        absent = None if is_partial else 0
        return Traffic(sent, lost, self._entries or absent, self._syncs or absent, self._committed or absent)
