"""The rules for what only a local cluster shows: injected faults, deleted files, and peers that aren't its servers."""

from collections.abc import Iterator

from raftsim.ops.why.case import Case, keys_of
from raftsim.ops.why.cluster_state import with_blocking_faults
from raftsim.ops.why.commands import cluster_command
from raftsim.ops.why.findings import Action, Cause, Confidence, Finding, Step
from raftsim.ops.why.roster import Server
from raftsim.ops.why.status_rules import mistyped_peers


def local_findings(case: Case) -> Iterator[Finding]:
    yield from _mistyped_peers(case)
    if servers := without_files(case):
        verbs = "are running, but their" if servers[1:] else "is running, but its"
        yield Finding(
            cause=Cause.DATA,
            servers=keys_of(servers),
            summary=f"{case.names(servers)} {verbs} data is gone from the disk, and won't survive a restart.",
            confidence=Confidence.PROVEN,
            steps=(
                Step(f"Once every other server works, check again for the steps that rebuild {case.names(servers)}"),
            ),
        )


def without_files(case: Case) -> list[Server]:
    """Return the members that still run on files that have been deleted."""
    return [
        server
        for server in case.cluster.members
        if server.process and server.process.lacks_files and server.response and server.response.initialized
    ]


def unreliable_servers(case: Case) -> list[Server]:
    """Return the servers whose disks can't be counted on, although they may still work."""
    return [*without_files(case), *with_blocking_faults(case.cluster.servers, case.faults)]


def injected_faults(case: Case) -> Finding:
    names = {name for fault in case.faults for name in fault.servers}
    descriptions = [fault.describe() for fault in case.faults]
    return Finding(
        cause=Cause.INJECTED,
        servers=tuple(process.id for process in case.processes if process.name in names),
        summary="Injected faults are in effect." if case.faults[1:] else "An injected fault is in effect.",
        evidence=tuple(descriptions),
        confidence=Confidence.PROVEN,
        steps=(Step(_clearing(case), _clear_command(case), action=Action.CLEAR_FAULTS),),
    )


def clears_everything(case: Case) -> bool:
    """Return whether the faults need `heal -all`, which also resumes paused servers."""
    return not all(fault.is_on_links for fault in case.faults)


def _clearing(case: Case) -> str:
    if not clears_everything(case):
        return "Heal the network"
    is_any_paused = any(process.paused for process in case.processes)
    return f"Clear the injected faults{', and resume the paused servers' if is_any_paused else ''}"


def _clear_command(case: Case) -> str:
    return cluster_command(case.processes[0], "heal", *(["-all"] if clears_everything(case) else []))


def _mistyped_peers(case: Case) -> Iterator[Finding]:
    for server in mistyped_peers(case):
        member = server.member
        evidence = []
        for process in case.processes:
            if process.api_address.endswith(f"//{member.address}"):
                evidence.append(f"That's {process.name}'s HTTP address. Its RPC address is {process.raft_address}.")
            elif process.id == member.id:
                evidence.append(f"The peer has {process.name}'s ID, whose RPC address is {process.raft_address}.")
            elif process.raft_address == member.address:
                evidence.append(f"{process.name} has that address, but its ID is {process.id}, not {member.id}.")
        yield Finding(
            cause=Cause.ADDRESS,
            servers=(server.key,),
            summary=f"The non-voter at {member.address} has never responded, and isn't one of this cluster's servers.",
            evidence=tuple(evidence),
            confidence=Confidence.PROVEN if evidence else Confidence.LIKELY,
            steps=(Step("Once there's a leader, check again for the step that removes this peer"),),
        )
