"""The peers.json procedure in docs/how-to/recover-from-quorum-loss.md, with n1 to n3 and one added server."""

import json
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from tests.acceptance.procedures.deployment import Deployment
from tests.acceptance.procedures.writers import Writers
from tests.agent.processes import get, raftsim
from tests.polling import wait_until

REJECTION = "is from before a peers.json recovery"


def recover_from_one_survivor(deployment: Deployment, writers: Writers) -> None:
    """Recover from n1, which has missed some writes.

    The replacement for n2 starts before the recovery, and the added server's replacement starts after it. n3 returns
    with its old data.
    """
    added = max(deployment.members)
    replicated = writers.verify(deployment)
    old_status = deployment.status("n1")
    deployment.kill("n1")
    writers.wait_for_progress()
    deployment.kill("n3")
    deployment.wipe("n2", added)
    deployment.start("n2")

    on_disk = stored_paths(deployment, "n1")
    assert replicated <= on_disk
    lost = writers.acknowledged().keys() - on_disk
    assert lost
    writers.expect_loss(lost)
    write_peers_json(deployment, voters=["n1"])
    deployment.start("n1")
    deployment.members = ["n1"]
    new_status = deployment.status("n1")
    assert new_status["cluster_id"] == old_status["cluster_id"]
    assert new_status["history_id"] != old_status["history_id"]

    deployment.start("n3")
    with expect_no_linearizable_reads(deployment, "n3"):
        writers.wait_for_progress()
        deployment.start(added)
        for name in ("n2", added):
            deployment.add_voter(name)
        wait_until(lambda: REJECTION in deployment.log("n3"))
        wait_until(lambda: REJECTION in _explanation(deployment, "n3"))
        writers.verify(deployment)
    assert deployment.rpc["n3"] not in deployment.peer_addresses()
    deployment.wipe("n3")
    deployment.start("n3")
    deployment.add_voter("n3")


def recover_from_two_survivors(deployment: Deployment, writers: Writers) -> None:
    """Recover from n2, which has missed some writes, and the added server.

    The replacement for n3 starts before the recovery, and the replacement for n1 starts after it.
    """
    added = max(deployment.members)
    deployment.kill("n2")
    writers.wait_for_progress()
    deployment.wipe("n1", "n3")
    deployment.start("n3")
    deployment.kill(added)

    behind, best = sorted(["n2", added], key=lambda name: _last_entry(deployment, name))
    # Every majority of the four voters includes a survivor, so this recovery loses nothing.
    assert writers.acknowledged().keys() <= stored_paths(deployment, best)
    if deployment.raft_protocol == 3:
        write_peers_json(deployment, voters=[best], non_voters=[behind])
    else:
        write_peers_json(deployment, voters=[best, behind])  # an election needs both, so the best log wins
    deployment.start(behind)
    deployment.start(best)
    deployment.members = [best, behind]
    writers.wait_for_progress()
    deployment.promote(behind)
    deployment.start("n1")
    for name in ("n3", "n1"):
        deployment.add_voter(name)


def write_peers_json(deployment: Deployment, voters: Sequence[str], non_voters: Sequence[str] = ()) -> None:
    """Remove the lost servers from the output of `peers-json`, and give the result to every survivor."""
    survivors = {deployment.rpc[name]: name for name in (*voters, *non_voters)}
    peers = json.loads(_inspect("peers-json", f"-data-dir={deployment.data_dir(voters[0])}"))
    if deployment.raft_protocol == 2:
        peers = [address for address in peers if address in survivors]
    else:
        peers = [peer for peer in peers if peer["address"] in survivors]
        for peer in peers:
            peer["non_voter"] = survivors[peer["address"]] in non_voters
    assert len(peers) == len(survivors)
    for name in survivors.values():
        (deployment.data_dir(name) / "server" / "raft" / "peers.json").write_text(json.dumps(peers))


def stored_paths(deployment: Deployment, name: str) -> set[str]:
    """Return the variables on a stopped server's disk."""
    state = json.loads(_inspect("state", str(deployment.data_dir(name))))
    return {variable["Path"] for variable in state["Variables"]}


@contextmanager
def expect_no_linearizable_reads(deployment: Deployment, name: str) -> Iterator[None]:
    """Read from a server at least once and for as long as the block runs, and check that every read fails."""
    has_ended = threading.Event()

    def read_continuously() -> None:
        while True:
            assert get(deployment.http[name], "/v1/vars") == (500, b"No cluster leader")
            if has_ended.is_set():
                return

    with ThreadPoolExecutor(1) as executor:
        reader = executor.submit(read_continuously)
        try:
            yield
        finally:
            has_ended.set()
        reader.result()


def _explanation(deployment: Deployment, name: str) -> str:
    return " ".join(raftsim("why", f"-address=http://{deployment.http[name]}").stdout.split())


def _last_entry(deployment: Deployment, name: str) -> tuple[int, int]:
    entry = json.loads(_inspect("logs", str(deployment.data_dir(name))).splitlines()[-1])
    return entry["Term"], entry["Index"]


def _inspect(*arguments: str) -> str:
    result = raftsim("operator", "raft", *arguments)
    assert result.returncode == 0, result.stderr
    return result.stdout
