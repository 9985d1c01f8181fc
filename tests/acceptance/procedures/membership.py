"""The procedures in docs/how-to/change-membership.md. None of them may lose a write."""

from tests.acceptance.procedures.deployment import Deployment
from tests.acceptance.procedures.writers import Writers
from tests.polling import wait_until


def grow(deployment: Deployment, writers: Writers) -> None:
    """Add two servers. Autopilot promotes them if it's enabled."""
    names = [deployment.start_new_server() for _ in range(2)]
    for name in names:
        deployment.admit(name)
    writers.wait_for_progress()
    if not deployment.has_autopilot:
        for name in names:
            deployment.promote(name)


def remove_dead_peer(deployment: Deployment, writers: Writers) -> None:
    name = deployment.members.pop()
    deployment.kill(name)
    writers.wait_for_progress()
    deployment.remove_peer(deployment.rpc[name])


def remove_leader(deployment: Deployment, writers: Writers) -> None:
    """Transfer leadership and remove the old leader. Then wipe it and bring it back under its old name.

    The old leader is always n1, which has a special role in several styles.
    """
    name = "n1"
    transfer = ("operator", "raft", "transfer-leadership")
    deployment.run_until(lambda: deployment.leader() == name, *transfer, f"-peer-address={deployment.rpc[name]}")
    deployment.run_until(lambda: deployment.leader() != name, *transfer, f"-peer-address={deployment.rpc['n2']}")
    deployment.members.remove(name)
    deployment.remove_peer(deployment.rpc[name])
    deployment.wipe(name)
    writers.wait_for_progress()
    deployment.start(name)
    deployment.add_voter(name)


def replace_server(deployment: Deployment, writers: Writers) -> None:
    """Replace the server that was added last."""
    old = max(deployment.members)
    new = deployment.start_new_server()
    deployment.admit(new)
    writers.wait_for_progress()
    deployment.members.remove(old)
    replace_peers = ("operator", "raft", "replace-peers", f"-old={old}", f"-new={new}")
    deployment.run_until(lambda: deployment.rpc[old] not in deployment.peer_addresses(), *replace_peers)
    deployment.kill(old)


def replace_disk(deployment: Deployment, writers: Writers, name: str = "n1") -> None:
    """Bring back a server that lost its disk. The default is n1, which has a special role in several styles."""
    old_index = deployment.configuration()["index"]
    deployment.wipe(name)
    writers.wait_for_progress()
    deployment.start(name)
    # The server is listed as a voter until the leader demotes it, although its new disk has no vote.
    wait_until(lambda: deployment.configuration()["index"] > old_index and deployment.is_voter(name))


def move(deployment: Deployment, writers: Writers) -> None:
    """Move n3 to a new address."""
    old_address = deployment.rpc["n3"]
    old_id = deployment.status("n3")["id"]
    name = deployment.readdress("n3")
    writers.wait_for_progress()
    if deployment.raft_protocol == 3:
        assert deployment.status(name)["id"] == old_id
    else:
        deployment.members.remove("n3")
        deployment.add_voter(name)
        deployment.remove_peer(old_address)
