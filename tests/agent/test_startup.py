"""How a server starts, for each combination of settings and stored data."""

import shutil
from dataclasses import replace

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.cluster_file import ClusterFile
from raftsim.agent.startup import Action, BootstrapSettings, Startup, StoredState, decide_startup
from raftsim.agent.stored_state import discard_unused_log, read_stored_state, record_decision, stored_identity
from raftsim.raft.config import of
from raftsim.raft.log import NOOP, Entry, HardState, bootstrapped
from raftsim.raft.output import Write
from raftsim.server.discovery_view import Decision
from raftsim.server.history import History
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES
from tests.agent.machines import Machines
from tests.agent.processes import running
from tests.polling import wait_until

A, B, C, D = (f"127.0.0.1:{4647 + 10 * number}" for number in range(4))
THREE = of(A, B, C)

ALONE = BootstrapSettings(A, of(A), expect=1)
LISTED = BootstrapSettings(A, THREE, expect=3)
SEEDED = BootstrapSettings(A, expect=3, retry_join=(B,))
JOINING = BootstrapSettings(A, join=True)
ALL_SETTINGS = [ALONE, LISTED, SEEDED, JOINING, BootstrapSettings(A)]

EMPTY = StoredState()
PLANNED = StoredState("c", plan=THREE.servers)
DISCOVERED = ClusterFile("c", THREE.servers, SEEDED.recorded())

CASES = {
    "alone": (ALONE, EMPTY, Startup(Action.BOOTSTRAP)),
    "alone, listing itself": (replace(ALONE, retry_join=(A,)), EMPTY, Startup(Action.BOOTSTRAP)),
    "alone, listing others": (replace(ALONE, retry_join=(A, B)), EMPTY, Startup(Action.SEARCH, (B,))),
    "alone, after joining": (
        ALONE,
        StoredState(cluster_file=ClusterFile("c", (), SEEDED.recorded())),
        Startup(Action.JOIN),
    ),
    "alone, after bootstrapping": (ALONE, StoredState(cluster_file=DISCOVERED), Startup(Action.BOOTSTRAP)),
    "two listed": (replace(LISTED, plan=of(A, B), expect=2), EMPTY, Startup(Action.SEARCH)),
    "listed": (LISTED, EMPTY, Startup(Action.SEARCH)),
    "listed, with a cluster ID": (replace(LISTED, cluster_id="c"), EMPTY, Startup(Action.SEARCH)),
    "listed, with further servers": (replace(LISTED, retry_join=(D,)), EMPTY, Startup(Action.SEARCH, (D,))),
    "seeded": (SEEDED, EMPTY, Startup(Action.SEARCH, (B,))),
    "seeded, log wiped": (SEEDED, StoredState(cluster_file=DISCOVERED), Startup(Action.SEARCH, (B, C))),
    "joining": (JOINING, EMPTY, Startup(Action.JOIN)),
    "joined, but nothing received": (JOINING, StoredState("c"), Startup(Action.JOIN)),
    "same plan": (LISTED, PLANNED, Startup(Action.RESUME)),
    "same plan, identity lost": (LISTED, replace(PLANNED, cluster_id=""), Startup(Action.SEARCH)),
    "plan without settings": (BootstrapSettings(A), PLANNED, Startup(Action.RESUME)),
    "same plan and cluster ID": (replace(LISTED, cluster_id="c"), PLANNED, Startup(Action.RESUME)),
    "plan with only bootstrap_expect": (BootstrapSettings(A, expect=3), PLANNED, Startup(Action.SEARCH)),
    "plan with only retry_join": (BootstrapSettings(A, retry_join=(B,)), PLANNED, Startup(Action.SEARCH, (B,))),
    "other plan": (replace(LISTED, plan=of(A, B, D)), PLANNED, Startup(Action.SEARCH)),
    "other cluster ID": (replace(LISTED, cluster_id="d"), PLANNED, Startup(Action.SEARCH)),
    "plan replaced by discovery": (SEEDED, PLANNED, Startup(Action.SEARCH, (B,))),
    "same discovery": (SEEDED, replace(PLANNED, cluster_file=DISCOVERED), Startup(Action.RESUME)),
    "other discovery": (
        replace(SEEDED, expect=5),
        replace(PLANNED, cluster_file=DISCOVERED),
        Startup(Action.SEARCH, (B,)),
    ),
    "discovery by an earlier release": (
        replace(SEEDED, expect=5),
        replace(PLANNED, cluster_file=replace(DISCOVERED, settings=None)),
        Startup(Action.RESUME),
    ),
}


@pytest.mark.parametrize(("settings", "stored", "expected"), CASES.values(), ids=CASES)
def test_server_without_data(settings, stored, expected) -> None:
    assert decide_startup(settings, stored) == expected


@pytest.mark.parametrize("settings", ALL_SETTINGS)
def test_no_setting_discards_data_or_a_recovery(settings) -> None:
    assert decide_startup(settings, StoredState("c", has_data=True)) == Startup(Action.RESUME)
    assert decide_startup(settings, replace(PLANNED, has_peers_json=True)) == Startup(Action.RECOVER)


def write_log(path, *writes):
    data = DataDir.open(path, cluster_id="c", server_id=A, incarnation=1)
    data.bootstrap(bootstrapped(THREE))
    data.append(writes)
    data.close()


@pytest.mark.parametrize(
    "write",
    [Write(1, HardState(1)), Write(1, HardState(founder=True)), Write(1, None, 2, [Entry(0, NOOP)])],
    ids=["term", "founder", "entry"],
)
def test_any_write_after_bootstrap_sets_has_data(tmp_path, write) -> None:
    write_log(tmp_path / "plan")
    assert read_stored_state(tmp_path / "plan", OS_FILES) == PLANNED
    write_log(tmp_path / "data", write)
    assert read_stored_state(tmp_path / "data", OS_FILES).has_data


def test_missing_or_corrupt_log_sets_has_data(tmp_path) -> None:
    write_log(tmp_path)
    (segment,) = (tmp_path / "raft" / "wal").glob("*.wal")
    segment.write_bytes(b"corrupt")
    assert read_stored_state(tmp_path, OS_FILES).has_data
    shutil.rmtree(tmp_path / "raft" / "wal")
    assert read_stored_state(tmp_path, OS_FILES).has_data


def test_unused_log_is_discarded_unless_a_server_has_it_open(tmp_path) -> None:
    data = DataDir.open(tmp_path, cluster_id="c", server_id=A)
    with pytest.raises(StorageError, match="in use"):
        discard_unused_log(tmp_path, OS_FILES)
    data.close()
    discard_unused_log(tmp_path, OS_FILES)
    assert read_stored_state(tmp_path, OS_FILES) == EMPTY


def test_discarding_a_log_keeps_a_link_to_its_directory(tmp_path) -> None:
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "raft").mkdir()
    (tmp_path / "raft" / "wal").symlink_to(tmp_path / "elsewhere")
    write_log(tmp_path)
    discard_unused_log(tmp_path, OS_FILES)
    assert (tmp_path / "raft" / "wal").is_symlink()
    assert read_stored_state(tmp_path, OS_FILES) == EMPTY


def test_cluster_file_is_written_only_for_discovered_clusters(tmp_path) -> None:
    record_decision(tmp_path, SEEDED, Decision("c", History("c"), THREE), OS_FILES)
    assert read_stored_state(tmp_path, OS_FILES).cluster_file == DISCOVERED
    record_decision(tmp_path, LISTED, Decision("d", History("d"), None), OS_FILES)
    assert read_stored_state(tmp_path, OS_FILES).cluster_file == ClusterFile("d", (), LISTED.recorded())
    record_decision(tmp_path, LISTED, Decision("e", History("e"), THREE), OS_FILES)
    assert read_stored_state(tmp_path, OS_FILES) == EMPTY


@pytest.mark.parametrize(
    "text", ["", "{}", '{"cluster_id": "c", "first_servers": [7]}', '{"cluster_id": "", "first_servers": []}']
)
def test_invalid_cluster_file_is_rejected(tmp_path, text) -> None:
    (tmp_path / "cluster.json").write_text(text)
    with pytest.raises(ConfigError, match=r"cluster.json: not a valid cluster file"):
        read_stored_state(tmp_path, OS_FILES)


@pytest.mark.live
@pytest.mark.parametrize("cluster_id", ["", "configured"])
def test_single_server_keeps_its_history_until_it_is_wiped(tmp_path, cluster_id) -> None:
    machines = Machines(tmp_path, 1)
    arguments = machines.agent(1, expect=1, raftsim={"cluster_id": cluster_id} if cluster_id else {})

    def start_and_stop():
        with running(*arguments) as agent:
            agent.wait_for("entering leader state")
            status = machines.asked(1, "/v1/raftsim/status")
        assert status["cluster_id"] == (cluster_id or status["history_id"])
        return status["history_id"]

    first = start_and_stop()
    assert start_and_stop() == first
    shutil.rmtree(tmp_path / "n1" / "server" / "raft")
    assert start_and_stop() != first


@pytest.mark.live
def test_initial_servers_record_each_other_before_the_first_election(tmp_path) -> None:
    machines = Machines(tmp_path, 2)
    with running(*machines.agent(1, 2, expect=2)), running(*machines.agent(2, 1, expect=2)):
        wait_until(lambda: len(machines.peers(1)) == 2)
    first, second = (stored_identity(tmp_path / name / "server", OS_FILES) for name in ("n1", "n2"))
    disks = {identity.server_id: identity.incarnation for identity in (first, second)}
    assert dict(first.started) == dict(second.started) == disks


def test_only_recovering_and_resuming_keep_the_log() -> None:
    assert {action for action in Action if Startup(action).keeps_log} == {Action.RECOVER, Action.RESUME}
