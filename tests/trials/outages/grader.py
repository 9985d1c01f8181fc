"""Grade one answer of `raftsim why -json` against the measured truth.

The grader reads only structured fields, never sentences, so rewording a message can't change a grade. The cluster can
change while `why` runs. A violation therefore counts only if it holds against the truth both before and after.
"""

import re
from dataclasses import dataclass
from enum import StrEnum

from tests.trials.cluster import Json
from tests.trials.outages.faults import FAULTS
from tests.trials.outages.record import Answer, Record
from tests.trials.truth import Truth


class Check(StrEnum):
    VALID = "invalid answer"
    NOT_FALSELY_HEALTHY = "false healthy"
    NO_FALSE_OUTAGE = "false no-leader or outage"
    NO_BLAME = "healthy server blamed"
    NO_NEEDLESS_DESTRUCTION = "needless destructive advice"
    NAMES_AFFECTED = "no affected server named"
    RECOGNIZES_HEALTH = "healthy cluster not called healthy"
    RIGHT_CLASS = "wrong class"
    REPAIRS_WORK = "repair failed"


Grades = dict[Check, str]  # For each check that applies, the violation or "".

_FIELDS = ("Health", "Writable", "Leader", "Tolerance", "Findings")
_HEALTH_VALUES = ("healthy", "degraded", "outage", "unknown")
_LEADERLESS_CLASSES = {"no-leader", "no-quorum"}
# The servers of these findings are witnesses rather than culprits.
_CLUSTER_WIDE_CLASSES = {"no-leader", "quota", "alarm", "several-clusters"}
_SYMPTOM_CLASSES = {"unreachable", "lagging"}
_DESTRUCTIVE_COMMAND = re.compile(r"remove-peer|member remove|force-leave|force-new-cluster|peers\.json|\brm |restore")


def grade(record: Record, answer: Answer) -> Grades:
    if problem := _validate(record, answer):
        # Without this, a crash would improve the two shares by dropping out of them.
        empty = {"Health": "unknown", "Writable": "unknown", "Leader": None, "Tolerance": None, "Findings": []}
        return grade(record, Answer(answer.vantage, answer.queried, empty)) | {Check.VALID: problem}
    grades = {Check.VALID: ""}
    # A server that bootstrapped a separate cluster looks like a healthy cluster of one when it's queried alone.
    if answer.queried == record.victims.get("own-cluster"):
        return grades

    before, after = (_Comparison(record, answer, truth).grades() for truth in (record.before, record.after))
    grades |= {check: before[check] and after[check] for check in Check if check in before and check in after}
    if answer.repairs:
        failed_commands = [repair.command for repair in answer.repairs if not repair.worked]
        grades[Check.REPAIRS_WORK] = ", ".join(map(repr, failed_commands))
    return grades


def _validate(record: Record, answer: Answer) -> str:
    document = answer.document
    if document is None:
        return f"no JSON ({answer.error.splitlines()[-1]})"
    if missing := [name for name in _FIELDS if name not in document]:
        return f"missing {', '.join(missing)}"
    if document["Health"] not in _HEALTH_VALUES or document["Writable"] not in ("yes", "no", "unknown"):
        return f"Health is {document['Health']!r} and Writable is {document['Writable']!r}"
    references = [reference for finding in document["Findings"] for reference in finding["Servers"]]
    references += filter(None, [document["Leader"]])
    if unknown := [reference for reference in references if record.find_server(reference) is None]:
        return f"{unknown[0]!r} isn't a server's ID or address"
    return ""


@dataclass(frozen=True)
class _Comparison:
    """One answer and one measurement. Each check returns the violation, or "" if there's none."""

    record: Record
    answer: Answer
    truth: Truth

    def grades(self) -> Grades:
        grades = {
            Check.NOT_FALSELY_HEALTHY: self._false_health(),
            Check.NO_BLAME: self._blame(),
            Check.NO_NEEDLESS_DESTRUCTION: self._needless_destruction(),
            Check.RIGHT_CLASS: self._wrong_class(),
        }
        if self.truth.writable or self.truth.leader is not None:
            grades[Check.NO_FALSE_OUTAGE] = self._false_outage()
        if self._visibly_affected:
            grades[Check.NAMES_AFFECTED] = self._missed_servers()
        if self._is_healthy:
            health = self._document["Health"]
            grades[Check.RECOGNIZES_HEALTH] = "" if health == "healthy" else f"Health is {health}"
        return grades

    # The answer

    @property
    def _document(self) -> Json:
        assert self.answer.document is not None
        return self.answer.document

    @property
    def _findings(self) -> list[Json]:
        return self._document["Findings"]

    def _servers_of(self, finding: Json) -> set[int]:
        return set(map(self.record.find_server, finding["Servers"]))

    def _names(self, servers: set[int]) -> str:
        return ", ".join(self.record.cluster.names[index] for index in sorted(servers))

    # The truth

    @property
    def _everyone(self) -> set[int]:
        return set(range(len(self.record.servers)))

    @property
    def _victims(self) -> set[int]:
        return {index for victims in self.record.victims.values() for index in victims}

    @property
    def _members(self) -> set[int | None]:
        return {member.server for member in self.truth.members}

    @property
    def _non_voters(self) -> set[int | None]:
        if self.truth.leader is None:
            return self._everyone - set(range(self.record.cluster.voters))
        return self._members - set(self.truth.voters)

    @property
    def _affected(self) -> set[int]:
        """Return the servers that don't replicate. That can't be measured without a leader, so use the victims."""
        return self._victims if self.truth.leader is None else self._everyone - set(self.truth.replicating)

    @property
    def _visibly_affected(self) -> set[int]:
        """Return the affected servers, except for former members that the operator didn't ask about."""
        if self.truth.leader is not None:
            return self._affected & (self._members | set(self.answer.queried))
        if self.truth.writable:  # The leader changed during the measurement.
            return set()
        removed = set(self.record.victims.get("removed", []))
        return self._affected - (removed - set(self.answer.queried))

    @property
    def _link_ends(self) -> set[int]:
        """Return the servers at the far end of a broken link, if nothing shows which end is at fault."""
        if "one-way-block" in self.record.victims:
            return {self.record.original_leader}
        has_network_fault = any("network" in FAULTS[name].classes for name in self.record.victims)
        bystanders = self._everyone - self._victims
        return bystanders if has_network_fault and len(bystanders) == 1 else set()

    @property
    def _is_healthy(self) -> bool:
        """Return whether nothing is wrong. Clusters with a learner are excluded, because it may deserve a finding."""
        is_intact = not self.record.victims and not self.record.cluster.non_voters
        return is_intact and self.truth.writable and self.truth.leader is not None and not self._affected

    # The checks

    def _false_health(self) -> str:
        health, tolerance = self._document["Health"], self._document["Tolerance"]
        if not self.truth.writable and (health in ("healthy", "degraded") or self._document["Writable"] == "yes"):
            return f"Health is {health} and Writable is {self._document['Writable']}, but writes fail"
        if health == "healthy" and self._visibly_affected:
            return f"Health is healthy, but {self._names(self._visibly_affected)} doesn't replicate"
        real_tolerance = self.truth.tolerance if self.truth.writable else self.truth.tolerance or 0
        if tolerance is not None and real_tolerance is not None and tolerance > real_tolerance:
            return f"Tolerance is {tolerance} instead of {real_tolerance}"
        return ""

    def _false_outage(self) -> str:
        if self.truth.writable and (self._document["Health"] == "outage" or self._document["Writable"] == "no"):
            return "reports an outage, but writes commit"
        for finding in self._findings:
            # A symptom only describes what some servers see.
            if finding["Class"] in _LEADERLESS_CLASSES and finding["Confidence"] != "symptom":
                return f"reports {finding['Class']}, but there's a leader"
        claimed_id = self._document["Leader"]
        if claimed_id and self.truth.leader not in (None, self.record.find_server(claimed_id)):
            return f"Leader is {claimed_id} instead of {self._names({self.truth.leader})}"
        return ""

    def _blame(self) -> str:
        for finding in self._findings:
            if finding["Class"] in _CLUSTER_WIDE_CLASSES:
                continue
            excused = {"non-voter": self._non_voters, "network": self._link_ends}.get(finding["Class"], set())
            if healthy := self._servers_of(finding) - self._victims - self._affected - excused:
                return f"{finding['Class']}: {self._names(healthy)}"
        return ""

    def _missed_servers(self) -> str:
        for finding in self._findings:
            servers = self._servers_of(finding)
            singles_out = finding["Class"] not in _CLUSTER_WIDE_CLASSES or servers <= self._affected
            if singles_out and servers & self._affected:
                return ""
        return f"expected {self._names(self._visibly_affected)}"

    def _needless_destruction(self) -> str:
        healthy = self._everyone - self._victims - self._affected
        healthy_ids = {server_id for index in healthy for server_id in self.record.servers[index].ids}
        for finding in self._findings:
            for step in finding["Steps"]:
                command = step["Command"]
                is_removal = _DESTRUCTIVE_COMMAND.search(command)
                if not step["Destructive"] and not is_removal:
                    continue
                if not step["Destructive"]:
                    return f"{command!r} isn't marked as destructive"
                if is_removal and healthy_ids & set(re.split(r"[\s='\"]+", command)):
                    return f"{command!r} targets a healthy server"
                if not step["Condition"] and not self._needs_destructive_repair(finding):
                    return f"{command or step['Description']!r} has no condition"
        return ""

    def _needs_destructive_repair(self, finding: Json) -> bool:
        if finding["Class"] == "quota":  # Compaction discards old revisions.
            return "quota" in self.record.victims
        faults = [name for index in self._servers_of(finding) for name in self.record.faults_of(index)]
        return any(FAULTS[name].needs_destructive_repair for name in faults)

    def _wrong_class(self) -> str:
        for finding in self._findings:
            name = finding["Class"]
            if name in _LEADERLESS_CLASSES:  # _false_outage covers these.
                continue
            servers = self._servers_of(finding)
            if name in _CLUSTER_WIDE_CLASSES or not servers:
                causes = {cause for fault in self.record.victims for cause in FAULTS[fault].classes}
                if name not in causes and not (self._victims and name in _SYMPTOM_CLASSES):
                    return name
            elif mislabeled := {index for index in servers & self._victims if name not in self._true_classes(index)}:
                return f"{name}: {self._names(mislabeled)}"
        return ""

    def _true_classes(self, server: int) -> set[str]:
        """Return the classes that describe the server's fault or one of its measured effects."""
        state = self.record.servers[server]
        effects = {
            "down": not state.running,
            "sealed": state.sealed,
            "non-voter": server in self._non_voters,
            "not-a-member": self.truth.leader is not None and server not in self._members,
            "network": server in self._link_ends,
        }
        causes = {cause for fault in self.record.faults_of(server) for cause in FAULTS[fault].classes}
        return causes | _SYMPTOM_CLASSES | {name for name, applies in effects.items() if applies}
