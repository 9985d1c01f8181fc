"""Compare a run's figures with what the observer's responses prove.

No tolerance is a constant. Each is the figure's stated precision plus the resolution that the observer measured.
"""

from itertools import pairwise
from math import inf
from typing import NamedTuple

from raftsim.raft.settings import Settings
from raftsim.sim.clients import Load
from tests.scenario.outside.cases import CLIENTS, IDLE, PUTS
from tests.scenario.outside.sequences import Sequence
from tests.scenario.outside.trial import CLIENT_COUNT, FIRST_PUTS, PUT_PREFIXES, STATUS_INTERVAL_S

PROMISED_PRECISION_S = 0.1
ROUNDING_S = 1e-5  # JSON has microseconds.
_UNUSUAL_SILENCES = 3  # The longest silence after these recurs too often to be an outage.
_ENTRIES_PER_TERM = 3  # a no-op, a configuration, and the cluster's setup
_ENTRIES_PER_CHANGE = 2  # a configuration, and its rollback or the end of joint consensus


class Span(NamedTuple):
    start_s: float
    end_s: float

    @property
    def length_s(self):
        return self.end_s - self.start_s

    def overlap_s(self, other):
        return max(0.0, min(self.end_s, other.end_s) - max(self.start_s, other.start_s))

    def contains(self, time_s, margin_s=0.0):
        return self.start_s - margin_s - ROUNDING_S <= time_s <= self.end_s + margin_s + ROUNDING_S

    def __str__(self):
        return f"{self.length_s:.3f} s from {self.start_s:.3f} s"


def span_of(period):
    return Span(period["start_s"], period["start_s"] + period["length_s"])


def longest_gap_s(times, span):
    """Return the longest interval between consecutive times that overlaps the span."""
    gaps = [Span(*pair) for pair in pairwise([*times, max(times[-1], span.end_s)])]
    return max((gap.length_s for gap in gaps if gap.overlap_s(span)), default=0.0)


def _is_fault(act, fault):
    is_target = fault["server"] in {None, *act.targets}
    return fault["name"] == act.name and is_target and Span(act.start_s, act.end_s).contains(fault["at_s"])


class Comparison:
    """`figures` is the `figures` object in the run's JSON."""

    def __init__(self, trial, figures):
        self._trial = trial
        self._log = trial.log
        self._servers = {server for server, _ in trial.log.attempts}
        self._figures = figures
        self._outages = figures["outages"] or []
        acknowledged = [write.acknowledged_s for write in self._log.writes if write.acknowledged_s < trial.end_s]
        self._is_sequence = isinstance(trial.case, Sequence)
        self._acted = Span(trial.acts[0].start_s, trial.acts[0].end_s) if trial.acts else Span(trial.end_s, trial.end_s)
        self._silences = [Span(*pair) for pair in pairwise([*acknowledged, trial.end_s])]
        for quiet in trial.quiet_s:
            self._silences = [part for silence in self._silences for part in self._outside(silence, Span(*quiet))]
        # A sequence repeats its faults, so a silence that recurs after the first fault may well be an outage.
        usual = [silence for silence in self._silences if not self._is_sequence or silence.end_s <= self._acted.start_s]
        lengths = sorted(silence.length_s for silence in usual if not self._outages_in(silence))
        self._usual_silence_s = lengths[max(0, len(lengths) - 1 - _UNUSUAL_SILENCES)]

    def disagreements(self):
        checks = (
            *(self._totals, self._false_outages, self._missed_outages, self._idle_outages, self._stopped_leaders),
            *(self._causes, self._leaders, self._write_stall, self._elections, self._put_counts, self._client_counts),
        )
        return [problem for check in checks for problem in check()]

    def is_conclusive(self):
        """Return whether the figures and the observer were precise enough that agreeing means something.

        The stated precision may exceed the promised one only for a long wait after writes that were already slow.
        Before the fault, the observer must be able to resolve a single election timeout.
        """
        calm = [silence for silence in self._silences if silence.end_s <= self._acted.start_s]
        calm_s = max((silence.length_s for silence in calm), default=inf)
        if PROMISED_PRECISION_S + 2 * calm_s >= Settings().election_timeout_min_s:
            return False
        excess_s = self._figures["precision_s"] - PROMISED_PRECISION_S
        first, *writes = self._log.writes
        waits = [Span(write.sent_s, write.acknowledged_s) for write in writes if write.sent_s > first.acknowledged_s]
        end_s = self._figures["end_s"]
        waits.append(Span(max(wait.start_s for wait in waits if wait.end_s <= end_s), end_s))  # still unanswered
        return excess_s <= 0 or any(
            excess_s <= 2 * self._longest_write_s(max(wait.start_s, wait.end_s - excess_s))
            for wait in (*waits, *self._silences)
            if wait.length_s >= excess_s
        )

    def _outside(self, silence, quiet):
        """Return the parts of a silence in which the observer was sending writes."""
        if not silence.overlap_s(quiet):
            return [silence]
        attempts = [sent_s for _, sent_s in self._log.attempts]
        before = Span(silence.start_s, max(sent_s for sent_s in attempts if sent_s <= quiet.start_s))
        after = Span(min(sent_s for sent_s in attempts if sent_s >= quiet.end_s), silence.end_s)
        return [part for part in (before, after) if part.length_s > 0]

    def _resolution_s(self, silence):
        """Return how much of a silence may be due to sampling and latency, at both of its ends."""
        log = self._log
        # A sequence can remove most of the servers, and a write to one of those samples nothing.
        removals = [act for act in self._trial.acts if act.name == "remove" and act.end_s < silence.start_s]
        removed = {server for act in removals for server in act.targets if self._is_sequence}
        removed -= {write.server for write in log.writes if write.acknowledged_s >= silence.start_s}
        sampling_s = longest_gap_s([sent_s for server, sent_s in log.attempts if server not in removed], silence)
        last_batch = Span(silence.start_s - self._usual_silence_s, silence.start_s)
        before = [write for write in log.writes if last_batch.contains(write.acknowledged_s)]
        after = [write for write in log.writes if write.sent_s >= silence.end_s][:1]
        latency_s = sum(
            max((write.acknowledged_s - write.sent_s for write in writes), default=0.0) for writes in (before, after)
        )
        return 2 * max(self._usual_silence_s, sampling_s) + latency_s + self._longest_pause_s(silence)

    def _longest_pause_s(self, span):
        """Return how long a busy machine may have stopped a healthy server, which then can't report its status."""
        targets, acted_s = {server for act in self._trial.acts for server in act.targets}, self._acted.start_s
        healthy = [seen for seen in self._log.sightings if seen.server not in targets or seen.received_s < acted_s]
        return max((Span(seen.sent_s, seen.received_s).overlap_s(span) for seen in healthy), default=0.0)

    def _outages_in(self, span):
        return [outage for outage in self._outages if span_of(outage).overlap_s(span)]

    def _totals(self):
        figures = self._figures
        first_s = self._log.writes[0].acknowledged_s
        if figures["outages"] is None or figures["first_leader_s"] > first_s + figures["precision_s"]:
            yield f"wrong first leader: a write succeeded at {first_s:.3f} s, which is earlier"
        elif abs(figures["no_leader_s"] - sum(outage["length_s"] for outage in self._outages)) > ROUNDING_S:
            yield "wrong total: the time without a leader isn't the sum of the outages"

    def _false_outages(self):
        for outage in self._outages:
            span = span_of(outage)
            for write in self._log.writes:
                if all(
                    span.contains(at_s, -outage["precision_s"] - 2 * ROUNDING_S)
                    for at_s in (write.sent_s, write.acknowledged_s)
                ):
                    yield f"false outage: {span}, during which {write} succeeded"
                    break

    def _reported(self, span):
        """Return how much of a span is reported as an outage, and the precision of that figure."""
        outages = self._outages_in(span)
        precision_s = sum(outage["precision_s"] for outage in outages)
        # The overall precision covers the waits that don't count, which adjoin an outage only in a slow cluster.
        if not outages or self._figures["precision_s"] > PROMISED_PRECISION_S:
            precision_s += self._figures["precision_s"]
        elif self._resumes_into_fault(outages[-1]):
            precision_s += min(PROMISED_PRECISION_S, max(0.0, span.end_s - span_of(outages[-1]).end_s))
        return sum(span_of(outage).overlap_s(span) for outage in outages), precision_s

    def _resumes_into_fault(self, outage):
        """Return whether an outage was a pause during which another fault started.

        The leader then commits with queued acknowledgments. That fault can hide the commit from every client, and cause
        a separate wait that is too short to count.
        """
        names = {act.name for act in self._trial.acts if span_of(outage).contains(act.start_s)}
        return outage["old_leader"] == outage["next_leader"] and names > {"pause"}

    def _missed_outages(self):
        for silence in self._silences:
            reported_s, precision_s = self._reported(silence)
            excess_s = silence.length_s - reported_s - precision_s
            if excess_s > 0 and excess_s > (resolution_s := self._resolution_s(silence)):
                yield (
                    f"missed outage: no write succeeded for {silence}, but {reported_s:.3f} s is reported "
                    f"(precision {precision_s:.3f} s, resolution {resolution_s:.3f} s)"
                )

    def _idle_outages(self):
        """Without writes, bound an outage by the time of the fault, and by when the next leader became ready."""
        trial, sightings = self._trial, self._log.sightings
        if trial.case.load != IDLE or self._is_sequence:
            return
        acted = self._acted
        term = max(seen.term for seen in sightings if seen.received_s <= acted.start_s)
        successor = next((seen for seen in sightings if seen.ready and seen.term > term), None)
        has_recovered = self._log.writes[-1].sent_s > acted.end_s
        if successor is None and has_recovered:
            for outage in self._outages:
                span = span_of(outage)
                if span.length_s > self._figures["precision_s"] + self._usual_silence_s + self._longest_pause_s(span):
                    yield f"false outage: {span}, although the leader kept its quorum"
            return
        end = Span(trial.end_s, self._figures["end_s"])
        if successor is not None:
            earlier = [
                seen for seen in sightings if seen.server == successor.server and seen.received_s < successor.received_s
            ]
            end = Span(earlier[-1].sent_s, successor.received_s)
        # A busy machine can also cause an election by itself.
        start = acted if trial.case.moves_leadership else Span(0.0, end.end_s)
        if not any(
            start.contains(span_of(outage).start_s, outage["precision_s"])
            and end.contains(span_of(outage).end_s, outage["precision_s"])
            for outage in self._outages
        ):
            yield f"missed outage: none starts within {start} and ends within {end}"

    def _stopped_leaders(self):
        """Even without writes, nothing commits from a decisive fault on the leader until a repair or a new term."""
        trial, sightings = self._trial, self._log.sightings
        for act in trial.acts:
            earlier = [seen for seen in sightings if seen.received_s <= act.start_s]
            term = max(seen.term for seen in earlier)
            leaders = {seen.server for seen in earlier if seen.ready and seen.term == term}
            if not (act.decisive and leaders & set(act.targets) and trial.case.load == IDLE):
                continue
            polling_s = len(self._servers) * STATUS_INTERVAL_S
            ends_s = [seen.sent_s - polling_s for seen in sightings if seen.term > term]
            end_s = min(ends_s + [at_s for at_s in trial.repairs_s if at_s >= act.end_s])
            # A busy leader can still commit with the acknowledgments that it had received before the fault.
            backlog_s = [write.acknowledged_s for write in self._log.writes if write.sent_s <= act.end_s]
            span = Span(max([act.end_s, *(at_s for at_s in backlog_s if at_s < end_s)]), end_s)
            reported_s, precision_s = self._reported(span)
            if span.length_s > reported_s + precision_s + ROUNDING_S:
                yield f"missed outage: {act.name} stopped the leader for {span}, but {reported_s:.3f} s is reported"

    def _causes(self):
        acts, acted = [act for act in self._trial.acts if act.targets], self._acted
        for outage in self._outages:
            span, fault = span_of(outage), outage["fault"]
            if fault is None:  # On a busy machine, an unrelated outage can start just before the fault.
                is_right = not acts or span.start_s < acted.start_s - self._longest_write_s(acted.start_s)
            else:
                latest_s = span.start_s - outage["precision_s"] - ROUNDING_S
                is_right = (
                    any(_is_fault(act, fault) for act in acts)
                    and fault["at_s"] <= span.end_s + outage["precision_s"] + ROUNDING_S
                    and not any(fault["at_s"] + ROUNDING_S < act.start_s < latest_s for act in acts)
                )
            if not is_right:
                yield f"wrong fault: the outage of {span} is attributed to {fault}"

    def _longest_write_s(self, before_s):
        return max(
            write.acknowledged_s - write.sent_s for write in self._log.writes if write.acknowledged_s <= before_s
        )

    def _leaders(self):
        """Until the next outage, only the server that ended an outage can be ready in the latest term.

        An overloaded leader can be replaced between two of its commits, so that there's no gap to report. The run's
        precision must then admit a wait that's long enough for the followers to time out.
        """
        settings = Settings()
        if self._figures["precision_s"] >= settings.election_timeout_min_s - settings.heartbeat_interval_s:
            return
        for outage, following in zip(self._outages, [*self._outages[1:], None], strict=False):
            until_s = following["start_s"] - following["precision_s"] if following else self._trial.end_s
            since_s = span_of(outage).end_s + outage["precision_s"]
            ready = [
                seen
                for seen in self._log.sightings
                if seen.ready and since_s < seen.sent_s <= seen.received_s < until_s
            ]
            terms = [seen.term for seen in self._log.sightings if seen.received_s < until_s]
            for seen in ready:
                if seen.term == max(terms) and seen.server != outage["next_leader"]:
                    yield f"wrong leader: {outage['next_leader']} ended the outage of {span_of(outage)}, but saw {seen}"
                    break

    def _write_stall(self):
        trial, stall = self._trial, self._figures["write_stall"]
        if (stall is None) != (trial.case.load == IDLE):
            yield f"wrong stall: {stall}, with the load {trial.case.load!r}"
        if stall is None or trial.case.load == IDLE:
            return
        span = Span(stall["start_s"], min(span_of(stall).end_s, trial.end_s))  # The run outlasts the observer.
        for silence in self._silences:
            excess_s = silence.length_s - span.length_s
            if excess_s > 0 and excess_s > self._resolution_s(silence) + self._put_interval_s(silence):
                yield f"short stall: {span}, but no write succeeded for {silence}"
        silences = [silence for silence in self._silences if silence.overlap_s(span)]
        longest = max(silences, key=lambda silence: silence.length_s, default=Span(span.start_s, span.start_s))
        # The clients all wait for their current servers, whereas puts go to every server at both ends of a silence.
        reaction_s = Load().answer_timeout_s if trial.case.load == CLIENTS else 2 * self._put_interval_s(span)
        if span.length_s - longest.length_s > self._resolution_s(longest) + reaction_s:
            yield f"long stall: {span}, but the longest silence in it is {longest}"

    def _put_interval_s(self, span):
        """Return the longest time between two of the run's writes to the same server."""
        if self._trial.case.load == CLIENTS:
            histories = self._trial.report.histories.values()
            calls = sorted(operation.called for history in histories for operation in history)
            return longest_gap_s(calls, Span(span.start_s, span.start_s + ROUNDING_S))
        puts, servers = self._trial.puts, len(self._servers)
        return max(longest_gap_s(puts[first::servers], span) for first in range(servers))

    def _elections(self):
        """Every term that had a leader counts. A term in which the observer saw no leader may have had one briefly."""
        sightings = self._log.sightings
        fewest = len({seen.term for seen in sightings if seen.has_leader and seen.received_s < self._trial.end_s})
        most = max(seen.term for seen in sightings)
        if not any(seen.ready and seen.term == most for seen in sightings[-len(self._servers) :]):
            most += 1  # An election may have ended after the last responses.
        for elections in {self._figures["elections"], self._trial.report.elections}:
            if not fewest <= elections <= most:
                yield f"wrong elections: {elections}, but {fewest} of {most} terms had a leader"

    def _put_counts(self):
        """Each put creates a variable, so the observer can count those that took effect."""
        trial = self._trial
        counts = trial.report.writes
        sent = FIRST_PUTS + len(trial.puts) if trial.case.load == PUTS else 0
        if counts.total() != sent:
            yield f"wrong count: {dict(counts)}, but the run was told to send {sent} writes"
        if self._log.stored is not None and trial.case.load != CLIENTS:
            stored = sum(path.startswith(PUT_PREFIXES) for path in self._log.stored)
            # The read must include the puts that were acknowledged before it. It may or may not include the others.
            early, acknowledged = trial.acknowledged_puts, self._figures["acknowledged_writes"]
            late = counts["ok"] - early
            if not (early <= stored <= counts["ok"] + counts["unknown"] and early <= acknowledged <= stored + late):
                yield (
                    f"wrong count: {acknowledged} reported and {stored} stored, with {early} acknowledged before the "
                    f"read, {late} acknowledged later, and {counts['unknown']} unknown"
                )

    def _client_counts(self):
        """The clients reuse their variables, but their writes leave gaps between the observer's log indexes."""
        if self._trial.case.load != CLIENTS:
            return
        log, acknowledged = self._log, self._figures["acknowledged_writes"]
        operations = sum(map(len, self._trial.report.histories.values()))
        most = max(write.index for write in log.writes) - len(log.writes)
        terms = max(seen.term for seen in log.sightings)
        fewest = most - (len(log.attempts) - len(log.writes)) - _ENTRIES_PER_TERM * terms
        if self._is_sequence:
            fewest -= _ENTRIES_PER_CHANGE * sum(act.name in {"change", "remove"} for act in self._trial.acts)
        # Each client's last write may come after the observer's, and after `Cluster.figures`.
        early = self._operations_finished_by(self._trial.end_s)
        if not (fewest <= operations and early <= acknowledged <= most + CLIENT_COUNT):
            yield f"wrong count: {acknowledged} of {operations} operations acknowledged, {fewest} to {most} in the log"
        if (final := self._trial.report.figures.acknowledged_writes) < (finished := self._operations_finished_by(inf)):
            yield f"wrong count: {final} operations acknowledged at the end of the run, but {finished} finished"

    def _operations_finished_by(self, time_s):
        histories = self._trial.report.histories.values()
        returns_s = [operation.returned for history in histories for operation in history]
        return sum(returned_s is not None and returned_s <= time_s for returned_s in returns_s)


def compare(trial):
    """Assert that the run's JSON and `Cluster.figures` agree with the observer. Return whether that's conclusive."""
    comparisons = [Comparison(trial, figures) for figures in (trial.report.plain()["figures"], trial.figures.plain())]
    problems = dict.fromkeys(problem for comparison in comparisons for problem in comparison.disagreements())
    title = f"{trial.case}, {trial.tier}, seed {trial.seed}: {trial.report.story}"
    assert not problems, "\n".join([title, *problems])
    return all(comparison.is_conclusive() for comparison in comparisons)
