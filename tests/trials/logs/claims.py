"""Find false claims: findings that what really happened doesn't support.

The logs include the cluster's setup, when servers start one at a time and can't reach each other yet. That's normal, so
it doesn't excuse a claim.
"""

from dataclasses import dataclass

from tests.trials.cluster import Json
from tests.trials.logs.outage import Outage
from tests.trials.outages.faults import FAULTS

_NETWORK_FAULTS = tuple(name for name, fault in FAULTS.items() if "network" in fault.classes)
_EXITING_FAULTS = ("killed", "quorum-down", "stopped")
_RESTARTING_FAULTS = ("sealed", "quorum-sealed", "wiped", "own-cluster", "moved", "unreadable", "truncated")

# The servers of these findings are witnesses rather than culprits.
_CLUSTER_WIDE_CLASSES = {"no-leader", "quota", "alarm", "several-clusters"}
_LEADERLESS_CLASSES = {"no-leader", "no-quorum"}
_EFFECT_CLASSES = {"unreachable", "lagging"}
# To its peers, a server that doesn't respond could be any of these.
_SILENT_CLASSES = {"down", "paused", "network"}
# Further classes that describe a fault correctly, beyond those that `raftsim why` uses.
_EXTRA_CLASSES = {"own-cluster": {"configuration"}, "sealed": {"seal"}, "quorum-sealed": {"seal"}}

_SLOW_DISK_TEXT = "slow fdatasync"
_LATE_TEXT = "took too long"


@dataclass(frozen=True)
class Claims:
    """Checks findings about an outage. `readable` has the servers whose logs raftsim was given."""

    outage: Outage
    readable: set[int]

    def violation(self, finding: Json) -> str:
        """Return what's false about the finding, or "" if nothing is."""
        label = f"{finding['Confidence']} {finding['Class']} ({finding['Cause']})"
        if unknown := [name for name in finding["Servers"] if self.outage.find_server(name) is None]:
            return f"{label} lists {unknown[0]!r}, which isn't a server"
        servers = self.outage.find_servers(finding["Servers"])
        if healthy := self._blamed_healthy_servers(finding, servers):
            return f"{label} blames healthy {self.outage.names(healthy)}"
        if finding["Confidence"] != "symptom" and not self._is_supported(finding, servers):
            return f"{label} isn't true of {self.outage.names(servers) or 'the cluster'}"
        return ""

    def _blamed_healthy_servers(self, finding: Json, servers: set[int]) -> set[int]:
        if finding["Class"] in _CLUSTER_WIDE_CLASSES:
            return set()
        healthy = servers - self.outage.victims - self.outage.not_replicating
        return {server for server in healthy if not self._is_excused(finding, server)}

    def _is_excused(self, finding: Json, server: int) -> bool:
        """Return whether the finding is fair to a server even though no fault was injected there."""
        if finding["Class"] == "slow":  # A busy machine really does slow servers down.
            log = self.outage.logs[server]
            return _SLOW_DISK_TEXT in log or (finding["Confidence"] == "symptom" and _LATE_TEXT in log)
        if finding["Class"] in ("network", "unreachable", "no-quorum"):
            return server in self._link_ends
        return False

    @property
    def _link_ends(self) -> set[int]:
        """Return the servers at the far end of a broken link, if the logs can't show which end is at fault."""
        partitioned = self.outage.victims_of(*_NETWORK_FAULTS)
        bystanders = self.outage.everyone - self.outage.victims
        if partitioned and (self.readable <= partitioned or len(bystanders) == 1):
            return bystanders
        return {self.outage.record.original_leader} if self.outage.victims_of("one-way-block") else set()

    def _is_supported(self, finding: Json, servers: set[int]) -> bool:
        name = finding["Class"]
        if name in _LEADERLESS_CLASSES:
            return self._was_leaderless(finding, servers)
        if name in _CLUSTER_WIDE_CLASSES:
            return any(name in fault_classes(fault) for fault in self.outage.record.victims)
        if not servers:
            return any(self._describes(finding, server) for server in self.outage.victims)
        return all(self._describes(finding, server) or self._is_excused(finding, server) for server in servers)

    def _was_leaderless(self, finding: Json, servers: set[int]) -> bool:
        outage = self.outage
        if outage.lacks_leader:
            return True
        if finding["Class"] == "no-quorum":
            remaining_voters = set(range(outage.record.cluster.voters)) - outage.victims
            return not finding["Ongoing"] and 2 * len(remaining_voters) <= outage.record.cluster.voters
        if servers and servers <= outage.not_replicating:  # These servers have no leader, although the others do.
            return True
        leaders = {outage.record.original_leader, *(truth.leader for truth in outage.measurements)}
        return not finding["Ongoing"] and (len(leaders) > 1 or outage.record.original_leader in outage.victims)

    def _describes(self, finding: Json, server: int) -> bool:
        name = finding["Class"]
        if name in self._true_classes(server, ongoing=finding["Ongoing"]):
            return True
        return finding["Confidence"] == "likely" and name in self._look_alikes(server)

    def _true_classes(self, server: int, *, ongoing: bool) -> set[str]:
        """Return the classes that describe the server's fault or one of its measured effects."""
        outage = self.outage
        state = outage.record.servers[server]
        memberships = [{member.server for member in truth.members} for truth in outage.measurements if truth.members]
        is_former_member = any(server not in members for members in memberships)
        effects = {
            "down": not state.running or (not ongoing and server in outage.victims_of(*_RESTARTING_FAULTS)),
            "crash": not state.running and server not in outage.victims_of("stopped", "removed"),
            "sealed": state.sealed,
            "not-a-member": is_former_member,
            "autopilot": is_former_member and server not in outage.victims_of("removed"),
        }
        classes = {name for fault in outage.record.faults_of(server) for name in fault_classes(fault)}
        if server in outage.victims | outage.not_replicating:
            classes |= _EFFECT_CLASSES
        return classes | {name for name, applies in effects.items() if applies}

    def _look_alikes(self, server: int) -> set[str]:
        """Return the classes that the readable logs can't tell apart from the server's fault."""
        outage = self.outage
        if server in outage.victims_of("paused", *_EXITING_FAULTS):
            return _SILENT_CLASSES
        # The server's own log would show that it's still running.
        if server not in self.readable and server in outage.victims_of(*_NETWORK_FAULTS):
            return _SILENT_CLASSES
        if server not in self.readable and server in outage.victims_of(*_RESTARTING_FAULTS):
            return {"down"}
        return set()


def fault_classes(fault: str) -> set[str]:
    """Return the finding classes that describe a fault's cause."""
    return {*FAULTS[fault].classes, *_EXTRA_CLASSES.get(fault, ())}
