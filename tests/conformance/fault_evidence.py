"""Evidence that a fault struck, and that its repair ended it. Most faults leave their server up to date either way."""

from math import nan

from raftsim.faults.kinds.clocks import ClockFault
from raftsim.faults.kinds.links import ChangeLinks, ClogLinks, Cut, Isolate, LinkChange, LinkFault
from raftsim.server.faults.link_model import CLOG, CUT, SENT, effects_of

STRUCK, STILL_STRIKES = "struck", "still strikes"
DELAY_S = 0.05  # much longer than a simulated write
_SAMPLE_S = 0.1
_LIVE_SAMPLE_S = 1  # A live sample is noisy, and the comparison repeats it until it matches.
_CLOCK_TOLERANCE = 0.1


def evidence_for(fault, adapter, follower):
    """Call this before injecting the fault. The result's methods `during` and `after` return sets of facts."""
    if isinstance(fault, LinkFault):
        return _LinkEvidence(fault, adapter, follower)
    if isinstance(fault, ClockFault):
        return _ClockEvidence(fault, adapter, follower)
    return _Evidence(fault, adapter, follower)


class _Evidence:
    """Uses the effects that the fault's primitive counts."""

    def __init__(self, fault, adapter, follower):
        self._fault = fault
        self._adapter = adapter
        self._follower = follower
        self._table = adapter.target.fault_table
        self._effects = []

    def note_injection(self):
        self._effects = [row.effect for row in self._table.of(type(self._fault)) if row.effect]

    def during(self):
        return {STRUCK} if self._has_struck() else set()

    def after(self):
        return {STILL_STRIKES} if self._still_strikes() else set()

    def _has_struck(self):
        return any(self._counts())

    def _still_strikes(self):
        before = self._counts()
        self._follower.exercise(until_stored=True)
        return self._counts() != before

    def _counts(self):
        return [effect.count() for effect in self._effects]


class _LinkEvidence(_Evidence):
    """Uses the links' counters."""

    def __init__(self, fault, adapter, follower):
        super().__init__(fault, adapter, follower)
        if isinstance(fault, LinkChange):
            (self._counter,) = effects_of(fault.properties())
        else:
            self._counter = CUT if isinstance(fault, Cut) else CLOG
        self._initial = self._read(self._counter)

    def _has_struck(self):
        if not self._adapter.wait(self._has_hit_a_message):
            return False
        return not isinstance(self._fault, ChangeLinks) or self._is_delayed()

    def _has_hit_a_message(self):
        if self._read(self._counter) > self._initial:
            return True
        if isinstance(self._fault, ClogLinks):  # It may have expired between two messages.
            self._adapter.inject(self._fault)
        self._follower.exercise()
        return False

    def _is_delayed(self):
        """The counter only shows that the link has new properties. A slow machine can't break this lower bound."""
        cluster = self._adapter.cluster
        start_s = cluster.now
        return self._follower.forward_write() and cluster.now - start_s >= 2 * DELAY_S

    def _counts(self):
        return self._read(CUT, CLOG, SENT)  # SENT counts every message on a changed link, even if few are lost.

    def _read(self, *counters):
        return self._adapter.target.faults.link_effects(self._fault.links(self._adapter.cluster.names), counters)


class _ClockEvidence(_Evidence):
    """Measures the server's clock, because the primitive reports an effect whenever the server is up."""

    def _has_struck(self):
        return self._runs_at(self._fault.rate)

    def _still_strikes(self):
        return not self._runs_at(1)

    def _runs_at(self, rate):
        """Isolate the server briefly, so that the time since its last contact with the leader follows its clock."""
        isolation = self._table.inject(Isolate(self._follower.name))
        true_start_s, start_s = self._read_clocks()
        self._adapter.sleep(_LIVE_SAMPLE_S if self._adapter.is_live else _SAMPLE_S)
        true_end_s, end_s = self._read_clocks()
        self._table.clear([isolation])
        self._follower.exercise(until_stored=True)
        return abs((end_s - start_s) / (true_end_s - true_start_s) - rate) < _CLOCK_TOLERANCE

    def _read_clocks(self):
        status = self._adapter.status(self._follower.name)
        silence_s = status and status["last_contact_s"]
        return self._adapter.cluster.now, nan if silence_s is None else silence_s
