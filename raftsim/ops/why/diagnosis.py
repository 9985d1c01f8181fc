"""Turns a survey into a diagnosis by running every rule on every cluster. No rule can suppress other rules."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from raftsim.base.phrases import listed
from raftsim.ops.why.case import Case
from raftsim.ops.why.cluster_rules import cluster_findings, membership_advice
from raftsim.ops.why.cluster_state import prove
from raftsim.ops.why.commit_rules import commit_findings
from raftsim.ops.why.findings import Action, Cause, Confidence, Finding, Step, gravest_first
from raftsim.ops.why.gossip_pool import is_in_pool
from raftsim.ops.why.grouping import Group, group_by_cluster
from raftsim.ops.why.local_rules import injected_faults, local_findings, unreliable_servers
from raftsim.ops.why.names import display_names
from raftsim.ops.why.probe_rules import probe_findings
from raftsim.ops.why.probes import NOT_READY
from raftsim.ops.why.removal_rules import removal_advice, removed_servers
from raftsim.ops.why.repair.plan import Repair
from raftsim.ops.why.repair.planner import plan_repair
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_rules import server_findings
from raftsim.ops.why.server_state import WORKING, State
from raftsim.ops.why.status_rules import lookup_advice, promotion_advice, status_findings
from raftsim.ops.why.transfer_rules import transfer_blocks_writes, transfer_findings
from raftsim.products.facts import RAFTSIM, release
from raftsim.products.observation import Observation, Source, Survey
from raftsim.products.observer import observer_of
from raftsim.products.registry import PRODUCTS

ACCESS_PROBLEMS: Final = (Cause.PERMISSION, Cause.TLS)  # these are about this machine, not about the cluster
_UNIDENTIFIED: Final = (State.DOWN, State.PAUSED, State.UNREACHABLE, State.SEALED, State.UNINITIALIZED)


class Health(StrEnum):
    HEALTHY = "healthy"
    DEGRADED = "degraded"
    OUTAGE = "outage"
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True, kw_only=True)
class Diagnosis:
    """`case` is the main cluster, which `writable` and `tolerance` describe."""

    case: Case
    other_cases: tuple[Case, ...]
    observations: tuple[Observation, ...]
    writable: bool | None
    findings: tuple[Finding, ...]
    advice: tuple[Step, ...]  # optional improvements, which don't affect the health
    repair: Repair | None = None  # None for other products, whose findings have independent steps

    @property
    def health(self) -> Health:
        if self.writable is False:
            return Health.OUTAGE
        if self.writable and any(finding.cause not in ACCESS_PROBLEMS for finding in self.findings):
            return Health.DEGRADED
        if self.case.faults or self.case.cluster.with_readiness(NOT_READY):
            return Health.DEGRADED
        if self.writable and not self.findings and self.case.cluster.is_fully_verified:
            return Health.HEALTHY
        return Health.UNKNOWN

    @property
    def tolerance(self) -> int | None:
        cluster = self.case.cluster
        if not self.writable or cluster.tolerance is None:
            return None
        unreliable = unreliable_servers(self.case)
        reliable = [voter for voter in cluster.in_state(WORKING, cluster.voters) if voter not in unreliable]
        return max(0, min(cluster.tolerance, len(reliable) - cluster.quorum))

    @property
    def needs_recovery(self) -> bool:
        return _needs_recovery(self.case, self.repair)

    @property
    def has_members(self) -> bool:
        """Whether the members were read. Without permission, a list is only enough if it proves that quorum is lost."""
        cluster = self.case.cluster
        is_denied = any(finding.cause is Cause.PERMISSION for finding in self.findings)
        return bool(cluster.members) and not (is_denied and cluster.has_quorum is not False)

    @property
    def is_readable(self) -> bool:
        """Whether the cluster could be read. A raftsim server that's waiting to join has a status, but no members."""
        cluster = self.case.cluster
        is_leaderless = {seen.leader for seen in cluster.observations} - {None} == {""}
        if cluster.members:
            return self.has_members or is_leaderless  # without a leader, the peers' addresses need no permission
        return bool(cluster.servers) and all(one.response and one.response.status for one in cluster.servers)

    @property
    def seen_from(self) -> list[str]:
        return [observation.address for observation in self.observations if observation.responded]


def diagnose(survey: Survey) -> Diagnosis:
    """Diagnose the state in the survey's last round. Raises KeyError or TypeError for a malformed raftsim status."""
    observations = survey.rounds[-1].observations
    main_group, *other_groups = group_by_cluster(observations)
    case = _case(survey, main_group)
    replacements = [server.foreign for server in case.cluster.in_state([State.FOREIGN])]
    local = {process.api_address for process in survey.processes if process.running}
    other_cases = tuple(
        _case(survey, group)
        for group in other_groups
        if any(seen.source is Source.GIVEN or seen in replacements or is_in_pool(seen, main_group) for seen in group)
        or any(seen.address in local for seen in group)
    )
    findings = [*_several_clusters(case, other_cases), *_findings(case), *local_findings(case)]
    for other in other_cases:
        findings += (finding for finding in _findings(other) if _still_applies(finding, other, case))
    advice = [*removal_advice(case), *lookup_advice(case), *promotion_advice(case), *membership_advice(case)]
    if case.faults:
        findings.append(injected_faults(case))
    repair = plan_repair((case, *other_cases), findings, survey) if survey.product == RAFTSIM else None
    return Diagnosis(
        case=case,
        other_cases=other_cases,
        observations=observations,
        writable=False if _needs_recovery(case, repair) else _writable(case, other_cases),
        findings=repair.divide_among(findings) if repair else gravest_first(findings),
        repair=repair,
        advice=tuple(advice),
    )


def _case(survey: Survey, group: Group) -> Case:
    observer = observer_of(survey.product)
    everything = survey.rounds[-1].observations
    own = [observation for observation in everything if observation in group]
    others = [observation for observation in everything if observation not in group]
    cluster = prove(survey, own, others, observer)
    oldest_version = min((seen.version for seen in own if seen.version), key=release, default="")
    return Case(
        cluster=cluster,
        product=PRODUCTS[survey.product].at(oldest_version),
        repairs=observer.repairs,
        display_names=display_names(cluster.servers),
        client_flags=survey.client_flags,
        processes=survey.processes,
        faults=survey.faults,
    )


def _findings(case: Case) -> list[Finding]:
    rule_sets = (status_findings, cluster_findings, commit_findings, probe_findings, server_findings, transfer_findings)
    return [finding for rules in rule_sets for finding in rules(case)]


def _still_applies(finding: Finding, other: Case, main: Case) -> bool:
    """Return False if a finding in another cluster only says that it lacks the main cluster's servers or token."""
    if finding.cause is Cause.NO_LEADER and main.cluster.in_state([State.FOREIGN]):
        return False  # the main cluster's leader keeps contacting that server, which disrupts its own elections
    running = main.cluster.in_state([*WORKING, State.LEADERLESS])
    addresses = {server.member.address for server in running}
    affected = [server for server in other.cluster.servers if server.key in finding.servers]
    return finding.cause is not Cause.PERMISSION and not any(server.member.address in addresses for server in affected)


def _needs_recovery(case: Case, repair: Repair | None) -> bool:
    """Return whether the disks show that no election can succeed, so that there's no point in waiting for one."""
    return repair is not None and not case.cluster.claim and any(step.action is Action.RECOVER for step in repair.steps)


def _writable(case: Case, other_cases: Sequence[Case]) -> bool | None:
    cluster = case.cluster
    if case.is_halted or (cluster.has_quorum and transfer_blocks_writes(case)):
        return False
    # Unless most of the servers are in this cluster, it may not be the one that the user means.
    removed = removed_servers(case)
    outsiders = [server for server in cluster.servers if not server.listed and server not in removed]
    unidentified = len(cluster.in_state(_UNIDENTIFIED, outsiders))
    if not cluster.members:  # a removed server doesn't show which cluster it was removed from
        unidentified += len(cluster.in_state([State.NOT_A_MEMBER], outsiders))
    foreign = sum(seen.source is Source.GIVEN for other in other_cases for seen in other.cluster.observations)
    size = len(cluster.members) or len(outsiders) - unidentified
    return None if cluster.writable and unidentified + foreign >= size else cluster.writable


def _several_clusters(main: Case, other_cases: Sequence[Case]) -> Iterator[Finding]:
    if not other_cases:
        return
    seats = {server.foreign.address: server for server in main.cluster.servers if server.foreign}
    outsiders: list[Server] = []
    evidence = []
    for case in (main, *other_cases):
        responding = [server for server in case.cluster.servers if server.response]
        leader = f" led by {case.name(case.cluster.leader)}" if case.cluster.leader else ""
        addresses = [observation.address for observation in case.cluster.observations if observation.responded]
        evidence.append(f"{'One' if case is main else 'Another'} cluster{leader} responds at {listed(addresses)}.")
        if case is not main:
            outsiders += (seats.get(server.api_address, server) for server in responding)
    yield Finding(
        cause=Cause.SEVERAL_CLUSTERS,
        servers=tuple(server.key for server in outsiders),
        summary=f"These servers form {len(other_cases) + 1} different clusters, whose data can diverge.",
        evidence=tuple(evidence),
        confidence=Confidence.PROVEN,
        steps=(
            Step("Check that all addresses are meant to be in one cluster, and send clients to only one of them"),
            Step(
                "Stop the other clusters' servers, move their data aside, and join them as new members",
                destructive=True,
                condition="you've decided which cluster to keep and saved any data that you need from the others",
            ),
        ),
    )
