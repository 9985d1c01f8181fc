"""Findings: problems with a cluster as data, with their evidence and repair steps. This module imports no rules."""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import Any


class Cause(StrEnum):
    """The class of a finding, gravest first. The values are public."""

    SEVERAL_CLUSTERS = "several-clusters"
    NO_QUORUM = "no-quorum"
    INJECTED = "injected"
    QUOTA = "quota"
    ALARM = "alarm"
    FOREIGN = "foreign"
    DATA = "data"
    DISK = "disk"
    SEALED = "sealed"
    UNINITIALIZED = "uninitialized"
    DOWN = "down"
    PAUSED = "paused"
    ADDRESS = "address"
    NETWORK = "network"
    UNREACHABLE = "unreachable"
    NO_LEADER = "no-leader"
    NOT_A_MEMBER = "not-a-member"
    LAGGING = "lagging"
    SNAPSHOT = "snapshot"
    PERMISSION = "permission"
    TLS = "tls"
    # Only logs show these.
    CONFIGURATION = "configuration"
    VERSION = "version"
    RESOURCES = "resources"
    SEAL = "seal"
    CRASH = "crash"
    ACL = "acl"
    GOSSIP = "gossip"
    AUTOPILOT = "autopilot"
    CLOCK = "clock"
    SLOW = "slow"
    OTHER = "other"


class Confidence(StrEnum):
    PROVEN = "proven"
    LIKELY = "likely"
    SYMPTOM = "symptom"  # the effect is certain, but its cause isn't


class Action(StrEnum):
    """What a step does, for a program that carries it out. The values are public."""

    CLEAR_FAULTS = "clear_faults"
    START = "start"
    START_AND_WAIT = "start_and_wait"  # The next step is only safe once the server has caught up.
    RESUME = "resume"
    STOP = "stop"
    WIPE = "wipe"
    RECOVER = "recover"
    JOIN = "join"
    PROMOTE = "promote"
    REMOVE = "remove"
    AWAIT_LEADER = "await_leader"
    COMMAND = "command"  # only its command describes it
    CHOOSE = "choose"  # the operator has to decide, so a program must stop here


@dataclass(frozen=True, slots=True)
class Step:
    """One repair step. `description` is an imperative without a period, and `command` is a shell line or "".

    A destructive step removes a server or discards data. It must have a `condition`, which completes "Only if ...".
    """

    description: str
    command: str = ""
    destructive: bool = False
    condition: str = ""
    servers: frozenset[str] = frozenset()  # the servers that a planned step acts on, as in `Finding`
    action: Action | None = None  # None unless the step changes something in a way that a program can repeat
    target: str = ""  # the name of the server that the action applies to

    def __post_init__(self) -> None:
        if self.destructive and not self.condition:
            raise ValueError(f"a destructive step needs a condition: {self.description}")

    @property
    def instruction(self) -> str:
        """The description, preceded by the condition if there is one."""
        if not self.condition:
            return self.description
        return f"Only if {self.condition}, {self.description[0].lower()}{self.description[1:]}"

    def concerns(self, finding: Finding) -> bool:
        return not self.servers.isdisjoint(finding.servers)

    def as_line(self) -> str:
        return f"{self.instruction}: {self.command}" if self.command else f"{self.instruction}."


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """`servers` has the real IDs of the affected servers, or their addresses where no ID is known."""

    cause: Cause
    servers: tuple[str, ...] = ()
    summary: str
    evidence: tuple[str, ...] = ()
    confidence: Confidence
    steps: tuple[Step, ...] = ()


def gravest_first(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Sort findings by their cause, and drop duplicates."""
    order = list(Cause)
    return tuple(sorted(dict.fromkeys(findings), key=lambda finding: order.index(finding.cause)))


def finding_json(finding: Finding) -> dict[str, Any]:
    return {
        "Class": finding.cause.value,
        "Servers": list(finding.servers),
        "Summary": finding.summary,
        "Evidence": list(finding.evidence),
        "Confidence": finding.confidence.value,
        "Steps": [step_json(step) for step in finding.steps],
    }


def step_json(step: Step) -> dict[str, Any]:
    return {
        "Description": step.description,
        "Command": step.command,
        "Destructive": step.destructive,
        "Condition": step.condition,
    }
