"""Builds repair steps. Commands identify servers by their real IDs, and every value is quoted for the shell."""

from shlex import quote

from raftsim.ops.why.case import Case
from raftsim.ops.why.findings import Step
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import WORKING, State
from raftsim.products.observation import Reachability


def start(server: Server, case: Case) -> Step:
    """Return the step that brings a stopped server back. Its membership decides whether its data can rejoin."""
    name = case.name(server)
    if never_started(server, case):
        return Step(f"Start {name} with a new, empty data directory. Use {case.repairs.join_settings}")
    if not server.listed and case.cluster.members and "start removed" in case.product.rejections:
        return Step(
            f"Check the address. If {name} was removed, its data can't rejoin, so add it as a new member with an empty"
            " data directory"
        )
    return Step(f"Start {name} with its existing data. If it exits again, check its log")


def never_started(server: Server, case: Case) -> bool:
    return server.listed and case.product.unnamed_until_started and not server.member.name


def resume(server: Server, case: Case) -> Step:
    return Step(f"Resume or restart {case.name(server)}'s process")


def check_network(between: str) -> Step:
    """Return the step that restores the links between servers. `between` lists their names."""
    return Step(f"Check the network and firewalls between {between}, in both directions")


def inspect(case: Case) -> Step:
    """Return a step that shows the servers' states, and works without a quorum."""
    command = with_addresses(case.repairs.inspect, case) or case.product.status_command
    return Step("Check the state of the servers", command)


def with_addresses(template: str, case: Case) -> str:
    """Fill in the API addresses of the servers that responded."""
    addresses = [server.api_address for server in case.cluster.servers if server.response]
    return template.format(addresses=quote(",".join(addresses)))


def with_connected_addresses(template: str, case: Case) -> str:
    """Like `with_addresses`, but omit the servers that lost contact with the leader, because requests to them hang."""
    responding = [server for server in case.cluster.servers if server.response]
    connected = [server for server in responding if case.cluster.state(server) is not State.DISCONNECTED]
    return template.format(addresses=quote(",".join(server.api_address for server in connected or responding)))


def remove_if_lost(server: Server, case: Case) -> tuple[Step, ...]:
    """Return the step that removes a member, or no step if that's impossible now or would lose quorum."""
    member, cluster = server.member, case.cluster
    if not (server.listed and member.id and cluster.has_quorum):
        return ()
    remaining = [voter for voter in cluster.voters if voter is not server]
    available = cluster.in_state([*WORKING, State.LAGGING], remaining)
    available += [voter for voter in cluster.in_state([State.UNKNOWN], remaining) if voter.port is Reachability.OK]
    if remaining and 2 * len(available) <= len(remaining):  # a server with a new ID can be part of the quorum
        return ()
    name = case.name(server)
    command = case.product.remove(member.id, member.address)
    return (Step(f"Remove {name}", command, destructive=True, condition=f"{name} is permanently lost"),)


def join(server: Server, case: Case) -> Step:
    leader = case.cluster.leader
    leader_address = quote(leader.api_address) if leader and leader.api_address else "LEADER_ADDRESS"
    command = case.repairs.join.format(address=quote(server.api_address), leader=leader_address)
    return Step(f"Join {case.name(server)} to the cluster", command)


def rejoin_empty(server: Server, case: Case) -> tuple[Step, ...]:
    """Return the steps that make a server start over as a new member."""
    name = case.name(server)
    condition = f"{name} should be in this cluster and you don't need its current data"
    if case.product.adds_before_start:
        return (
            Step(f"Stop {name}, and move its data directory aside", destructive=True, condition=condition),
            Step(
                f"Once {name} is no longer listed, add it as a new member. Start it with {case.repairs.join_settings}"
            ),
        )
    reset = Step(
        f"Stop {name}, move its data directory aside, and start it without bootstrapping a cluster",
        destructive=True,
        condition=condition,
    )
    return reset, join(server, case)


def unseal(server: Server, case: Case) -> Step:
    return Step(f"Unseal {case.name(server)}", case.repairs.unseal.format(address=quote(server.api_address)))


def recover_quorum(case: Case) -> Step:
    condition = "their disks are lost and you accept losing the latest writes"
    if not case.repairs.recovery_guide:
        return Step(f"Rebuild the cluster: {case.product.restore}", destructive=True, condition=condition)
    return Step("Follow the recovery guide", case.repairs.recovery_guide, destructive=True, condition=condition)
