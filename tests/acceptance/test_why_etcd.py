"""Test `raftsim why` and `raftsim twin` on real etcd clusters with faults."""

import re
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.scenario.language.load import parse
from tests.cli.real_etcd import INSTALLED, Etcd
from tests.polling import wait_until

pytestmark = [pytest.mark.live, pytest.mark.products, pytest.mark.skipif(not INSTALLED, reason="etcd is not installed")]

Start = Callable[..., Etcd]
Why = Callable[..., str]
RECONFIGURABLE_S = 5.5  # etcd refuses new members until all have been connected for 5 seconds


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    clusters: list[Etcd] = []

    def begin(members: int = 3, certificates: Mapping[str, str] | None = None, **options: str) -> Etcd:
        clusters.append(Etcd(tmp_path, members, certificates, **options))
        clusters[0].leader = clusters[0].await_leader()
        return clusters[0]

    yield begin
    for cluster in clusters:
        cluster.stop()


@pytest.fixture
def why(capsys: pytest.CaptureFixture[str]) -> Why:
    def ask(cluster: Etcd, name: str, *subject: str) -> str:
        assert main(["why", f"-address={cluster.clients[name]}", *subject]) == 0
        return capsys.readouterr().out

    return ask


def test_healthy_cluster(start: Start, why: Why) -> None:
    cluster = start()
    assert why(cluster, "e1").startswith(f"Healthy: leader {cluster.leader}, 3/3 servers up, tolerates 1 failure (not")
    assert why(cluster, "e1", cluster.leader) == f"{cluster.leader} is the leader.\n"


@pytest.mark.parametrize("fault", ["kill", "freeze"])
@pytest.mark.parametrize("leads", [pytest.param(False, marks=pytest.mark.soak), True])
def test_single_member_failure(fault: str, leads: bool, start: Start, why: Why) -> None:
    cluster = start()
    broken = next(name for name in cluster.peers if (name == cluster.leader) == leads)
    asked = next(name for name in cluster.peers if name != broken)
    id = f"{cluster.status(broken)['header']['member_id']:x}"
    getattr(cluster, fault)(broken)
    text = why(cluster, asked)
    if text.startswith("No leader"):  # After split votes, an election can take longer than `why` waits for it.
        assert "quorum lost" not in text
        cluster.await_leader(*(name for name in cluster.peers if name != broken))
        text = why(cluster, asked)
    assert re.match(
        rf"Degraded: leader (?!{broken})e\d, 2/3 servers \w+, no fault tolerance .*\n\n{broken} is (down|paused)", text
    )
    assert text.endswith(f"    etcdctl member remove {id}\n") == (fault == "kill")


def test_wiped_follower_is_reported_down(start: Start, why: Why) -> None:
    """The leader believes that it has the entries which it once acknowledged."""
    cluster = start()
    broken = next(name for name in cluster.peers if name != cluster.leader)
    cluster.lose_data(broken)
    cluster.start(broken)
    assert cluster.processes[broken].wait(60) != 0
    text = why(cluster, cluster.leader)
    assert re.match(
        rf"Degraded: leader {cluster.leader}, 2/3 servers up, no fault tolerance .*\n\n{broken} is down", text
    )


def test_wiped_leader_recovers_from_successor(start: Start, why: Why) -> None:
    cluster = start()
    lost = cluster.leader
    cluster.lose_data(lost)
    cluster.start(lost)
    assert cluster.await_leader() != lost
    assert why(cluster, lost).startswith("Healthy: ")


@pytest.mark.parametrize("fault", ["kill", pytest.param("freeze", marks=pytest.mark.soak)])
def test_quorum_loss(fault: str, start: Start, why: Why) -> None:
    cluster = start()
    getattr(cluster, fault)("e1", "e2")
    text = why(cluster, "e3")
    assert text.startswith("No leader: quorum lost (1/3 servers ")
    assert ("snapshot restore FILE" in text) == (fault == "kill")


@pytest.mark.soak
def test_two_failures_in_five_member_cluster(start: Start, why: Why) -> None:
    cluster = start(5)
    cluster.kill("e1", "e2")
    assert re.match(r"Degraded: leader e[345], 3/5 servers up, no fault tolerance", why(cluster, "e3"))


@pytest.mark.parametrize("learner", [False, pytest.param(True, marks=pytest.mark.soak)])
def test_added_member_never_started(learner: bool, start: Start, why: Why) -> None:
    cluster = start()
    time.sleep(RECONFIGURABLE_S)
    url = cluster.new_member("e4")
    cluster.ctl("member", "add", "e4", f"--peer-urls={url}", *["--learner"] * learner)
    place = url.removeprefix("http://")
    text = why(cluster, "e1")
    assert f"{place} is down" in text
    assert "never started" in text
    assert ("3/3 voters up" if learner else "3/4 servers up") in text
    assert "etcdctl member remove " in text


def test_learner_promotion_is_suggested(start: Start, why: Why) -> None:
    cluster = start()
    time.sleep(RECONFIGURABLE_S)
    cluster.ctl("member", "add", "e4", f"--peer-urls={cluster.new_member('e4')}", "--learner")
    cluster.start("e4")
    wait_until(lambda: cluster.status("e4").get("isLearner"))
    text = why(cluster, "e1")
    assert "e4 is a non-voter" in text
    assert "etcdctl member promote " in text


def test_disk_quota_exceeded(start: Start, why: Why) -> None:
    cluster = start(quota_backend_bytes="65536")

    def is_full() -> bool:
        cluster.ctl("put", "key", "x" * 20_000, check=False)
        return "NOSPACE" in cluster.ctl("alarm", "list")

    wait_until(is_full)
    assert re.search(r"(?s)^Outage: .*\(NOSPACE\).*    etcdctl alarm disarm\n", why(cluster, "e1"))


def test_twin_with_tls_and_authentication(
    start: Start, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    for words in ("ca create", "cert create -server"):
        assert main(["tls", *words.split()]) == 0
    authority, certificate = "nomad-agent-ca.pem", "global-server-nomad"
    cluster = start(3, {"cacert": authority}, cert_file=f"{certificate}.pem", key_file=f"{certificate}-key.pem")
    for words in ("user add root:secret", "user grant-role root root", "auth enable"):
        cluster.ctl(*words.split())
    monkeypatch.setenv("ETCDCTL_USER", "root:secret")
    capsys.readouterr()
    assert main(["twin", f"-address={cluster.clients['e1']}", f"-ca-cert={authority}"]) == 0
    assert parse(capsys.readouterr().out, "").cluster.leader == cluster.leader
