"""Follow the printed advice on local clusters."""

import re
import shlex
import shutil
import socket
from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path

import pytest

from raftsim.agent.peers_json import format_peers_json
from raftsim.ops.recovery.steps import sole_peer
from raftsim.raft.config import Server
from tests.cli.terminal import run_on_terminal
from tests.ops.why.following.frozen_storm import short_plan
from tests.ops.why.following.live_site import LiveSite, break_local_cluster
from tests.ops.why.following.rounds import follow_advice
from tests.polling import wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live]


@pytest.fixture
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[LiveSite]:
    monkeypatch.chdir(tmp_path)  # A step can save a backup.
    site = LiveSite(tmp_path)
    yield site
    print(*site.transcript, sep="\n")  # noqa: T201 - pytest shows this after a failure
    site.raftsim("cluster destroy")


def repair(site: LiveSite) -> None:
    outcome = follow_advice(site)
    assert (outcome.problem, outcome.failed_commands) == ("", [])
    assert outcome.rounds


def commands(site: LiveSite, part: str = "Steps") -> list[str]:
    return [step["Command"] for step in site.why()["Repair"][part]]


def hints(site: LiveSite, command: str) -> list[str]:
    """Return the commands in the error of a command that fails."""
    code, shown = run_on_terminal(*shlex.split(command), **site.variables)
    assert code
    return re.findall(r"^    (\S.*)", shown, re.MULTILINE)


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(10))
def test_swarm_state_is_repaired(site: LiveSite, seed: int) -> None:
    is_broken = break_local_cluster(short_plan(seed), site)
    outcome = follow_advice(site)
    assert not outcome.problem
    assert outcome.rounds or not is_broken


@pytest.mark.parametrize("is_fault", [True, False], ids=["fault", "advice"])
def test_harness_excuses_a_loss_only_if_a_fault_wiped_the_last_copy(site: LiveSite, is_fault: bool) -> None:
    site.start()
    site.node("wipe", "n1", "n2")
    if is_fault:
        site.node("wipe", "n3")
    else:
        site.follow({"Description": "", "Condition": "", "Command": "raftsim cluster node wipe n3"})
    site.node("restart", "n1", "n2", "n3")
    assert not site.settle()
    with nullcontext() if is_fault else pytest.raises(AssertionError, match="lost without notice"):
        site.check_writes()


def test_wiped_majority_is_recovered_in_one_step(site: LiveSite) -> None:
    site.start()
    site.node("kill", "n2", "n3")
    assert not any(step["Destructive"] for steps in site.why()["Repair"].values() for step in steps)
    site.node("wipe", "n2", "n3")
    site.node("restart", "n2")
    assert commands(site) == ["raftsim cluster recover -yes"]
    repair(site)


def quorum_commands(lines: list[str]) -> list[str]:
    """Return the commands that start servers and announce addresses, with one spelling for starting a server."""
    found = (re.search(r"raftsim (cluster node (re)?start|server join) .*", line) for line in lines)
    return [match[0].replace("restart", "start") for match in found if match]


@pytest.mark.parametrize(
    "faults",
    [
        ["kill n2", "kill n3"],
        ["kill n2", "wipe n3"],
        ["stop n1", "stop n2", "stop n3", "readdress n1", "readdress n2", "readdress n3"],
        ["stop n1", "stop n2", "readdress n2", "wipe n3"],
    ],
    ids=" ".join,
)
def test_recover_carries_out_the_printed_plan(site: LiveSite, faults: list[str]) -> None:
    site.start(raft_protocol=3)
    for fault in faults:
        site.node(*fault.split())
    printed = quorum_commands(commands(site))
    recovery = site.raftsim("cluster recover")
    assert recovery.code == 0
    assert quorum_commands(recovery.out.splitlines()) == printed != []
    assert not site.settle()
    site.check_writes()


def test_each_start_is_only_in_the_finding_about_its_server(site: LiveSite) -> None:
    site.start()
    site.node("kill", "n2", "n3")
    listed = [(finding["Class"], step["Command"]) for finding in site.why()["Findings"] for step in finding["Steps"]]
    first, second = commands(site)
    assert listed == [("no-quorum", ""), ("down", first), ("down", second)]


def test_dead_server_at_nomad_addr_can_be_removed_as_printed(site: LiveSite) -> None:
    site.start(raft_protocol=3)
    site.node("kill", "n1")
    assert site.cluster.await_leader(30)
    [finding] = site.why()["Findings"]
    assert site.raftsim(finding["Steps"][-1]["Command"].removeprefix("raftsim ")).code == 0
    assert site.why()["Health"] == "healthy"


def test_server_without_a_log_is_replaced_but_an_unreadable_one_is_kept(site: LiveSite) -> None:
    site.start()
    site.node("stop", "n2")
    wal = site.cluster.nodes["n2"].raft_dir / "wal"
    (wal / "notes.wal").touch()
    assert commands(site) == ["raftsim cluster node restart n2"]
    shutil.rmtree(wal)
    repair(site)


@pytest.mark.parametrize("raft_protocol", [2, pytest.param(3, marks=pytest.mark.soak)])
def test_mistyped_peer_is_removed(site: LiveSite, raft_protocol: int) -> None:
    site.start(raft_protocol=raft_protocol)
    site.add_mistyped_peer()
    assert "remove-peer" in commands(site)[0]
    repair(site)


@pytest.mark.unforked
def test_running_servers_without_files_are_rebuilt_without_a_loss(site: LiveSite) -> None:
    site.start()
    site.delete_data("n1", "n2")
    shutil.rmtree(site.cluster.nodes["n3"].directory)
    assert site.why()["Tolerance"] == 0
    repair(site)


@pytest.mark.soak
@pytest.mark.parametrize("servers", [1, 2])
def test_server_without_files_is_rebuilt_although_the_quorum_needs_it(site: LiveSite, servers: int) -> None:
    site.start(servers)
    site.delete_data("n1")
    repair(site)


def test_only_copy_without_files_is_backed_up_before_it_stops(site: LiveSite) -> None:
    site.start()
    site.node("wipe", "n2", "n3")
    site.delete_data("n1")
    steps = site.why()["Repair"]["Steps"]
    [wipe] = [step for step in steps if step["Command"].endswith("wipe n1")]
    assert "the backup succeeded" in wipe["Condition"]
    repair(site)


def test_server_without_files_is_never_recovered_with_peers_json(site: LiveSite) -> None:
    site.start(2)
    assert site.raftsim("cluster node slow n1 -apply=1ms").code == 0  # Clearing this fault also resumes n2.
    site.node("pause", "n2")
    site.delete_data("n1", "n2")
    wait_until(lambda: site.why()["Verdict"].startswith("No leader"))
    assert not [step for part in site.why()["Repair"].values() for step in part if "peers.json" in step["Description"]]


def test_files_that_keep_servers_from_starting_are_moved_aside(site: LiveSite) -> None:
    site.start()
    site.raftsim("cluster stop")
    n1, n2, n3 = site.cluster.nodes.values()
    paths = [n1.directory / "agent.json", n2.raft_dir / "peers.json", n3.faults_path]
    for path in paths:
        path.write_text('{"disk": 5}')
    site.node("start", "n1", "n2", "n3")
    repair(site)
    assert [Path(f"{path}.rejected").read_text() for path in paths] == ['{"disk": 5}'] * 3


def test_leftover_peers_file_is_moved_aside_before_its_server_starts(site: LiveSite) -> None:
    site.start()
    site.node("stop", "n3")
    n3 = site.cluster.nodes["n3"]
    path = n3.raft_dir / "peers.json"
    path.write_text(sole_peer(site.cluster, "n3"))
    assert commands(site) == [f"mv {path} {path}.unused", "raftsim cluster node restart n3"]
    assert str(path) in site.raftsim("cluster recover -yes").err
    repair(site)


def test_peers_file_that_completes_a_recovery_is_kept(site: LiveSite) -> None:
    site.start()
    site.raftsim("cluster stop")
    n1, n2, _ = site.cluster.nodes.values()
    members = [(Server(node.plan.id, node.plan.rpc_address), True) for node in (n1, n2)]
    for node in (n1, n2):
        (node.raft_dir / "peers.json").write_text(format_peers_json(members, site.cluster.plan.spec.raft_protocol))
    site.node("start", "n1")
    assert commands(site)[0] == "raftsim cluster node restart n2"


def test_taken_port_and_lost_data_are_reported_but_a_corrected_file_is_kept(site: LiveSite) -> None:
    site.start()
    site.raftsim("cluster stop")
    n1, n2, _ = site.cluster.nodes.values()
    config = n1.directory / "agent.json"
    correct = config.read_text()
    config.write_text("{oops")
    with socket.create_server(("127.0.0.1", n2.plan.rpc_port)):
        site.node("start", "n1", "n2")
    config.write_text(correct)
    site.node("wipe", "n3")
    text = " ".join(site.raftsim("why").out.split())
    assert f"Stop the program that's listening on {n2.plan.rpc_address}" in text
    assert "n3 is down. - Its disk has no data." in text
    assert ".rejected" not in text


def test_corrupt_server_is_replaced(site: LiveSite) -> None:
    site.start()
    site.node("stop", "n2")
    for segment in site.cluster.nodes["n2"].raft_dir.glob("wal/*.wal"):
        with segment.open("r+b") as file:
            file.seek(100)
            file.write(b"\xff" * 100)
    repair(site)


def test_servers_that_missed_a_recovery_rejoin(site: LiveSite) -> None:
    site.start()
    site.recover_alone("n3")
    repair(site)
    assert {status.membership for status in site.cluster.status()} == {"voter"}


@pytest.mark.parametrize("fault", ["isolate", "pause"])
def test_other_history_is_stopped_before_it_can_regain_a_leader(site: LiveSite, fault: str) -> None:
    site.start()
    site.recover_alone("n3")
    assert site.raftsim(f"cluster node {fault} n1").code == 0
    wait_until(lambda: commands(site)[:2] == ["raftsim cluster node stop n1", "raftsim cluster node stop n2"])
    repair(site)


@pytest.mark.parametrize("verb", ["restart", "stop"])
def test_unused_recovery_is_given_up_for_a_later_write(site: LiveSite, verb: str) -> None:
    site.start()
    site.recover_alone("n3")
    site.node(verb, "n3")
    address = f"-address=http://{site.cluster.nodes['n1'].plan.http_address}"
    wait_until(lambda: site.raftsim(f"var put {address} -force later k=v").code == 0)
    assert "raftsim cluster node wipe n3" in commands(site)
    repair(site)
    assert site.raftsim(f"var get {address} later").code == 0


@pytest.mark.parametrize("restarts", [False, True])
def test_restored_recovery_is_kept_instead_of_a_longer_log(site: LiveSite, tmp_path: Path, restarts: bool) -> None:
    site.start()
    backup = tmp_path / "backup.snap"
    assert site.raftsim(f"operator snapshot save {backup}").code == 0
    site.recover_alone("n3")
    old, recovered = (f"-address=http://{site.cluster.nodes[name].plan.http_address}" for name in ("n1", "n3"))
    for number in range(12):
        wait_until(lambda path=f"old/{number}": site.raftsim(f"var put {old} -force {path} k=v").code == 0)
    wait_until(lambda: site.raftsim(f"operator snapshot restore {recovered} {backup}").code == 0)
    if restarts:
        site.node("restart", "n3")
    wait_until(lambda: "raftsim cluster node wipe n1" in commands(site))
    assert "raftsim cluster node wipe n3" not in commands(site)


def test_hint_leads_from_a_removed_server_to_a_member(site: LiveSite) -> None:
    site.start()
    site.remove("n1")
    site.node("restart", "n1")
    [hint] = hints(site, "var list")
    stop, export = re.findall(r"^    (\S.*)", site.raftsim(hint.removeprefix("raftsim ")).out, re.MULTILINE)
    assert site.raftsim(stop.removeprefix("raftsim ")).code == 0
    site.variables["NOMAD_ADDR"] = export.removeprefix("export NOMAD_ADDR=")
    assert (site.raftsim("var list").code, site.why()["Health"]) == (0, "healthy")


@pytest.mark.parametrize("faults", [["node kill n1"], ["stop"], ["node kill n1", "node pause n2", "node pause n3"]])
def test_hints_lead_from_a_refused_connection_to_a_working_cluster(site: LiveSite, faults: list[str]) -> None:
    site.start()
    for fault in faults:
        site.raftsim(f"cluster {fault}")
    for hint in hints(site, "var list"):
        if hint.startswith("export "):
            site.variables["NOMAD_ADDR"] = hint.removeprefix("export NOMAD_ADDR=")
        else:
            assert site.raftsim(hint.removeprefix("raftsim ")).code == 0
    if site.raftsim("var list").code:
        assert hints(site, "var list") == [f"raftsim why -address={site.variables['NOMAD_ADDR']}"]
        repair(site)
    assert site.raftsim("var list").code == 0
