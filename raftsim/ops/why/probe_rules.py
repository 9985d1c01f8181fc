"""The rules about members that are in contact with the leader, but fail its commit probes."""

from collections.abc import Iterator

from raftsim.ops.why import repair_steps
from raftsim.ops.why.case import Case
from raftsim.ops.why.findings import Cause, Confidence, Finding, Step
from raftsim.ops.why.probes import NOT_READY, Readiness, probes_of, result_for
from raftsim.ops.why.roster import Server
from raftsim.server.status_types import ProbeResult


def probe_findings(case: Case) -> Iterator[Finding]:
    probes = probes_of(case.cluster.claim)
    for server in case.cluster.with_readiness(NOT_READY):
        if probes is None or (result := result_for(server, probes)) is None:
            continue
        if case.cluster.readiness[server.key] is Readiness.LOSSY:
            name = case.name(server)
            yield Finding(
                cause=Cause.NETWORK,
                servers=(server.key,),
                summary=f"Messages between {name} and the leader are being lost or delayed.",
                evidence=(f"{result['lost']} of the leader's {probes['burst']} probes didn't come back in time.",),
                confidence=Confidence.PROVEN,
                steps=(repair_steps.check_network(f"{name} and the leader"),),
            )
        elif not (server.response and server.response.status and server.response.status["why"].get("slow_disk")):
            yield _disk_finding(server, result, case)


def _disk_finding(server: Server, result: ProbeResult, case: Case) -> Finding:
    name, state = case.name(server), case.cluster.readiness[server.key]
    if state is Readiness.FAILING:
        summary, evidence = f"{name} can't write to its disk.", f"A test write failed: {result['error']}."
    else:
        summary = f"{name}'s disk is {'stuck' if state is Readiness.STUCK else 'slow'}."
        if result["waiting_s"] > result["sync_s"]:
            evidence = f"A test sync hasn't finished after {result['waiting_s']:.1f} s."
        else:
            evidence = f"A test sync took {result['sync_s']:.2f} s."
    return Finding(
        cause=Cause.DISK,
        servers=(server.key,),
        summary=summary,
        evidence=(evidence,),
        confidence=Confidence.PROVEN,
        steps=(Step(f"Check {name}'s disk"),),
    )
