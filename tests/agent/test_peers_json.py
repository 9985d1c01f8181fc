"""Tests for the effect of peers.json on a server's data."""

import errno
import json
import os
import shutil
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent import ConfigError, peers_json
from raftsim.agent.peer_ids import Peer
from raftsim.agent.peers_json import (
    MAX_FILE_BYTES,
    PEERS_INFO,
    PEERS_JSON,
    complete_interrupted_recovery,
    read_peers,
    recover,
    reject_misplaced,
    write_peers_info,
)
from raftsim.local_cluster.cluster_spec import ClusterSpec, NodePlan, Plan
from raftsim.local_cluster.history import RECOVERY, read_history
from raftsim.raft.config import Config, Server, of
from raftsim.raft.log import COMMAND, CONFIG, NOOP, Entry, HardState, Restored, SnapshotMeta, bootstrapped
from raftsim.raft.output import Write
from raftsim.server.history import History
from raftsim.server.storage import quorum_recovery
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES, FileSystem
from raftsim.server.storage.identity import Identity
from raftsim.server.storage.inspection import inspect

A, B, C, D = (f"127.0.0.1:{4647 + 10 * i}" for i in range(4))
ID_A, ID_B = "11111111-1111-4111-8111-111111111111", "aaaaaaaa-1111-4111-8111-111111111111"
OLD = of(A, B, C)
LOG = [Entry(0, CONFIG, OLD), Entry(1, NOOP), *(Entry(1, COMMAND, b"%d" % i) for i in range(3, 9)), Entry(3, NOOP)]
HARD = HardState(4, B)
RECOVERED = HardState(4, B, founder=True)  # the operator's file gives it a vote


def recover_as(path: Path, id: str = A) -> list[str]:
    return recover(path, Identity("c1", id), A if id == ID_A else id, OS_FILES)


def history_of(path: Path) -> History:
    identity = inspect(path).identity
    assert identity is not None
    return identity.known_history


def fill(path: Path, *, snapshot: int = 0, id: str = A) -> Path:
    """Create a data directory with the full log and a snapshot up to the entry `snapshot`."""
    data = DataDir.open(path, cluster_id="c1", server_id=id)
    data.bootstrap(bootstrapped(OLD))
    data.append([Write(1, HARD, 2, LOG[1:])])
    if snapshot:
        data.save_snapshot(SnapshotMeta(snapshot, LOG[snapshot - 1].term, OLD, 1), [b"state of ", b"%d" % snapshot])
    data.close()
    return path


def write_peers(path: Path, peers: object) -> Path:
    file = path / "raft" / PEERS_JSON
    file.write_text(json.dumps(peers))
    return file


def opened(path: Path) -> Restored:
    data = DataDir.open(path, cluster_id="c1", server_id=A)
    restored = data.restored
    data.close()
    return restored


def with_members(config: Config, entries: Sequence[Entry]) -> list[Entry]:
    return [Entry(entry.term, CONFIG, config) if entry.kind == CONFIG else entry for entry in entries]


def backup_of(path: Path) -> Path:
    (found,) = path.glob("before-recovery-*")
    return found


# Changes to the data


def test_every_configuration_is_replaced_and_no_other_entry_changes(tmp_path: Path) -> None:
    fill(tmp_path)
    file = write_peers(tmp_path, [A, D])
    (note,) = recover_as(tmp_path)
    assert f"{file}: followed. Members: {A}, {D}. The log ends at index 9 in term 3" in note
    restored = opened(tmp_path)
    assert restored.entries == with_members(of(A, D), LOG)
    assert restored.hard.founder


def test_cluster_history_includes_the_recovery(tmp_path: Path) -> None:
    file = write_peers(fill(tmp_path / "data"), [A])
    (note,) = recover_as(tmp_path / "data")
    (tmp_path / "n1").mkdir()
    (tmp_path / "n1" / "agent.log").write_text(f"2026-11-23T07:00:01.000Z [WARN]  raftsim.agent: {note}\n")
    (found,) = read_history(tmp_path, Plan(ClusterSpec(), (NodePlan("n1", A, 4646, 4647, ""),)))
    assert (found.what, found.node, found.detail) == (RECOVERY, "n1", str(file))


def test_snapshot_gets_the_new_members_and_the_log_continues_after_it(tmp_path: Path) -> None:
    fill(tmp_path, snapshot=6)
    write_peers(tmp_path, [A])
    recover_as(tmp_path)
    meta = SnapshotMeta(6, 1, of(A), 1)
    assert opened(tmp_path) == Restored(RECOVERED, LOG[6:], 6, 1, meta)
    data = DataDir.open(tmp_path, cluster_id="c1", server_id=A)
    assert b"".join(data.load_snapshot(meta)) == b"state of 6"
    data.append([Write(1, None, 10, [Entry(5, NOOP)])])
    data.close()
    assert opened(tmp_path).entries == [*LOG[6:], Entry(5, NOOP)]


def test_snapshot_that_covers_the_whole_log(tmp_path: Path) -> None:
    fill(tmp_path, snapshot=9)
    write_peers(tmp_path, [A])
    (note,) = recover_as(tmp_path)
    assert "The log ends at index 9 in term 3" in note
    assert opened(tmp_path) == Restored(RECOVERED, [], 9, 3, SnapshotMeta(9, 3, of(A), 1))


def test_survivors_keep_matching_entries(tmp_path: Path) -> None:
    """Entries with the same (index, term) are identical before the recovery and must still be identical after it."""
    longer, shorter = fill(tmp_path / "longer"), tmp_path / "shorter"
    data = DataDir.open(shorter, cluster_id="c1", server_id=B)
    data.append([Write(0, HardState(2, None), 1, [*LOG[:5], Entry(2, CONFIG, of(A, B))])])
    data.close()
    for path, id in ((longer, A), (shorter, B)):
        write_peers(path, [A, B, D])
        recover_as(path, id)
    long, short = (inspect(path).restored.entries for path in (longer, shorter))
    assert long[:5] == short[:5]
    assert (short[5].term, short[5].data) == (2, of(A, B, D))
    assert [entry.term for entry in long] == [entry.term for entry in LOG]


def test_old_state_is_preserved_and_can_be_restored(tmp_path: Path) -> None:
    fill(tmp_path, snapshot=6)
    before = inspect(tmp_path)
    write_peers(tmp_path, [A])
    recover_as(tmp_path)
    kept = inspect(backup_of(tmp_path))
    assert (kept.restored, kept.identity) == (before.restored, before.identity)
    assert json.loads((backup_of(tmp_path) / "raft" / PEERS_JSON).read_text()) == [A]
    shutil.rmtree(tmp_path / "raft")
    (backup_of(tmp_path) / "raft").rename(tmp_path / "raft")
    (tmp_path / "raft" / PEERS_JSON).unlink()
    assert opened(tmp_path) == before.restored


def test_peers_json_is_applied_only_once(tmp_path: Path) -> None:
    fill(tmp_path)
    file = write_peers(tmp_path, [A])
    assert recover_as(tmp_path)
    assert not file.exists()
    assert complete_interrupted_recovery(tmp_path, OS_FILES) == []
    assert recover_as(tmp_path) == []
    assert sorted(place.name for place in (tmp_path / "raft").iterdir()) == [
        "LOCK",
        "identity.json",
        "snapshots",
        "wal",
    ]


def test_non_voters_and_an_unlisted_server(tmp_path: Path) -> None:
    fill(tmp_path, id=ID_A)
    file = write_peers(tmp_path, [{"id": ID_A, "address": A}, {"id": ID_B.upper(), "address": B, "non_voter": True}])
    with pytest.raises(ConfigError, match=rf"peers\.json: this server \({C}\) isn't listed$"):
        recover_as(tmp_path, C)
    assert file.exists()
    (followed,) = recover_as(tmp_path, ID_A)
    assert f"Members: {ID_A}, {ID_B} (non-voter)." in followed
    members = inspect(tmp_path).restored.entries[0].data
    assert members == Config((ID_A,), learners=(ID_B,), servers=(Server(ID_A, A), Server(ID_B, B)))


def test_survivors_with_the_same_file_share_a_new_history(tmp_path: Path) -> None:
    files = {"a": (A, [A, B]), "b": (B, [B, A]), "c": (C, [A, B, C])}
    for name, (id, peers) in files.items():
        write_peers(fill(tmp_path / name, id=id), peers)
        recover_as(tmp_path / name, id)
    a, b, c = (history_of(tmp_path / name) for name in files)
    assert a == b
    assert len({a, c, History("c1")}) == 3


def test_correcting_the_file_on_one_survivor_keeps_the_survivors_together(tmp_path: Path) -> None:
    first, second = fill(tmp_path / "a"), fill(tmp_path / "b", id=B)
    for peers in ([A, D], [A, B], [A, B]):
        write_peers(first, peers)
        recover_as(first)
    write_peers(second, [A, B])
    recover_as(second, B)
    assert history_of(first) == history_of(second)


def test_second_recovery_after_election_creates_new_history(tmp_path: Path) -> None:
    write_peers(fill(tmp_path), [A, B])
    recover_as(tmp_path)
    first = history_of(tmp_path)
    data = DataDir.open(tmp_path, cluster_id="c1", server_id=A)
    term = data.restored.hard.term + 1
    data.append([Write(1, HardState(term, A, founder=True), len(LOG) + 1, [Entry(term, NOOP)])])
    data.close()
    write_peers(tmp_path, [A, B])
    recover_as(tmp_path)
    assert history_of(tmp_path).id != first.id
    assert history_of(tmp_path).recoveries == 2


def test_undone_recovery_history_is_never_reused(tmp_path: Path) -> None:
    histories = []
    for name, id in (("a", A), ("b", B)):
        path = fill(tmp_path / name, id=id)
        for _ in range(2):
            write_peers(path, [A, B])
            recover_as(path, id)
            histories.append(history_of(path))
            shutil.rmtree(path / "raft")
            (backup_of(path) / "raft").rename(path / "raft")
            backup_of(path).rmdir()
    assert histories[0] != histories[1]
    assert histories[:2] == histories[2:]


def test_recoveries_in_the_same_second_keep_every_backup(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(peers_json.time, "strftime", lambda *_: "before-recovery-now")
    fill(tmp_path)
    for _ in range(3):
        write_peers(tmp_path, [A])
        recover_as(tmp_path)
    backups = sorted(tmp_path.glob("before-recovery-*"))
    assert [backup.name for backup in backups] == [f"before-recovery-now{suffix}" for suffix in ("", "-2", "-3")]
    assert inspect(backups[0]).restored.entries == LOG


def test_old_state_stays_inside_a_raft_directory_on_another_file_system(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    raft = tmp_path / "raft"
    real_rename = os.rename

    def rename(source: Path, target: Path) -> None:
        if Path(source).is_relative_to(raft) != Path(target).is_relative_to(raft):
            raise OSError(errno.EXDEV, "Invalid cross-device link")
        real_rename(source, target)

    monkeypatch.setattr(os, "rename", rename)
    write_peers(fill(tmp_path), [A])
    (note,) = recover_as(tmp_path)
    assert str(backup_of(raft)) in note
    assert inspect(backup_of(raft)).restored.entries == LOG
    assert opened(tmp_path).entries == with_members(of(A), LOG)


class Crash(Exception):
    pass


def test_recovery_interrupted_at_any_step_completes_on_the_next_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    steps = 0
    really: Callable[[Path, Path, FileSystem], None] = quorum_recovery._move
    for survived in range(100):
        path = fill(tmp_path / str(survived), snapshot=6)
        before = inspect(path).restored
        write_peers(path, [A])
        left = survived

        def move(source: Path, target: Path, files: FileSystem) -> None:
            nonlocal left
            if left == 0:
                raise Crash
            left -= 1
            really(source, target, files)

        monkeypatch.setattr(quorum_recovery, "_move", move)
        try:
            recover_as(path)
            steps = survived
        except Crash:
            monkeypatch.setattr(quorum_recovery, "_move", really)
            (note,) = complete_interrupted_recovery(path, OS_FILES)
            assert "interrupted" in note
        assert opened(path) == Restored(RECOVERED, LOG[6:], 6, 1, SnapshotMeta(6, 1, of(A), 1))
        assert inspect(backup_of(path)).restored == before
        assert (history_of(backup_of(path)), history_of(path).recoveries) == (History("c1"), 1)
        names = {place.name for place in (path / "raft").iterdir()}
        assert names == {"LOCK", "identity.json", "snapshots", "wal"}
        if steps:
            break
    assert steps == 7


def test_crash_while_writing_the_new_state_keeps_the_old_state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    fill(tmp_path, snapshot=6)
    before = inspect(tmp_path).restored
    write_peers(tmp_path, [A])

    def crash(*_: Any) -> None:
        raise Crash

    with monkeypatch.context() as patch:
        patch.setattr(quorum_recovery, "publish", crash)
        with pytest.raises(Crash):
            recover_as(tmp_path)
    assert (tmp_path / "raft" / "recovering.tmp").is_dir()
    assert inspect(tmp_path).restored == before
    assert recover_as(tmp_path)
    assert opened(tmp_path).snapshot == SnapshotMeta(6, 1, of(A), 1)


@pytest.mark.parametrize("begun", [False, True])
def test_nothing_to_recover(tmp_path: Path, *, begun: bool) -> None:
    if begun:
        DataDir.open(tmp_path, cluster_id="c1", server_id=A).close()
    (tmp_path / "raft").mkdir(exist_ok=True)
    file = write_peers(tmp_path, [A])
    with pytest.raises(StorageError, match="no Raft state to recover"):
        recover_as(tmp_path)
    assert file.exists()


def test_recovery_rejects_locked_or_foreign_data(tmp_path: Path) -> None:
    fill(tmp_path)
    file = write_peers(tmp_path, [A, B])
    with pytest.raises(StorageError, match=r"'c1'.*'c2'"):
        recover(tmp_path, Identity("c2", A), A, OS_FILES)
    data = DataDir.open(tmp_path, cluster_id="c1", server_id=A)
    with pytest.raises(StorageError, match="in use by process"):
        recover_as(tmp_path)
    data.close()
    assert file.exists()
    assert opened(tmp_path).entries == LOG


# Rejected files, and the explanation in peers.info

INVALID_IN_2 = {
    "": "line 1, column 1: invalid JSON",
    f'["{A}",\n  {B}]': "line 2, column 8: invalid JSON",
    f'["{A}"': "line 1, column 18: invalid JSON",
    '["\udcff"]': "line 1: invalid encoding: save the file as UTF-8",
    '\n[\n\n"\udcff"\n]': "line 4: invalid encoding: save the file as UTF-8",
    "[" * 100_000: "nested more than 200 levels deep",
    "{}": "expected a list of servers",
    "[]": "is empty",
    "[4647]": "server 1: expected an address",
    json.dumps([A, B, A]): f"server 3: duplicate id {A}",
    '["127.0.0.1"]': "server 1: invalid address '127.0.0.1': expected host:port",
    '["127.0.0.1:0"]': "server 1: invalid address '127.0.0.1:0'",
    f'["http://{A}"]': f"server 1: invalid address 'http://{A}'",
    f'[" {A}"]': f"server 1: invalid address ' {A}'",
    json.dumps([B]): f"this server ({A}) isn't listed",
    json.dumps([f"127.0.0.1:{port}" for port in range(1, 27)]): "got 26",
    " " * MAX_FILE_BYTES + "[]": "larger than 1 MiB",
}
INVALID_IN_3 = {
    json.dumps([{"id": ID_B, "address": A}]): f"this server ({A}, ID {ID_A}) isn't listed",
    json.dumps([{"id": ID_A}]): "server 1: id and address must be strings",
    json.dumps([{"address": A}]): "server 1: id and address must be strings",
    json.dumps([{"id": ID_A, "address": A, "non_voter": 1}]): ("non_voter must be true"),
    json.dumps([{"id": "n1", "address": A}]): "server 1: id 'n1' isn't a UUID",
    json.dumps([{"id": ID_A, "address": "host"}]): "server 1: invalid address 'host'",
    json.dumps([{"id": ID_A, "address": A, "non_voter": True}]): "at least one server must be a voter",
    json.dumps([{"id": i, "address": B} for i in (ID_B, ID_A)]): f"server 2: duplicate address {B}",
    json.dumps([{"id": i, "address": a} for i, a in ((ID_B, A), (ID_B.upper(), B))]): f"duplicate id {ID_B}",
}


@pytest.mark.parametrize(
    ("raft_protocol", "text", "message"),
    [(2, *wrong) for wrong in INVALID_IN_2.items()] + [(3, *wrong) for wrong in INVALID_IN_3.items()],
    ids=range(len(INVALID_IN_2) + len(INVALID_IN_3)),
)
def test_invalid_file_is_rejected_and_changes_nothing(
    tmp_path: Path, raft_protocol: int, text: str, message: str
) -> None:
    fill(tmp_path)
    file = tmp_path / "raft" / PEERS_JSON
    file.write_bytes(text.encode(errors="surrogateescape"))
    with pytest.raises(ConfigError) as caught:
        recover_as(tmp_path, A if raft_protocol == 2 else ID_A)
    assert str(caught.value).startswith(f"{file}: ")
    assert message in str(caught.value)
    assert "\n" not in str(caught.value)
    assert file.exists()
    assert opened(tmp_path).entries == LOG
    assert not list(tmp_path.glob("before-recovery-*"))


@pytest.mark.parametrize("place", ["raft", ".", "server"])
def test_misplaced_file_is_not_ignored(tmp_path: Path, place: str) -> None:
    """Consul and Vault read DATA/raft/peers.json, whereas raftsim and Nomad read DATA/server/raft/peers.json."""
    server = tmp_path / "server"
    for directory in (tmp_path / "raft", server / "raft"):
        directory.mkdir(parents=True)
    (server / "raft" / PEERS_JSON).touch()
    reject_misplaced(tmp_path, server, OS_FILES)
    reject_misplaced(server, server, OS_FILES)  # server.data_dir can be data_dir
    (tmp_path / place / PEERS_JSON).touch()
    with pytest.raises(ConfigError, match=f"move it to {server}/raft "):
        reject_misplaced(tmp_path, server, OS_FILES)


def test_parsing_matches_nomad(tmp_path: Path) -> None:
    file = tmp_path / PEERS_JSON
    file.write_text(json.dumps([{"ID": ID_A, "Address": A, "Suffrage": "?"}]), encoding="utf-8-sig")
    assert read_peers(file, OS_FILES) == [Peer(A, ID_A)]


def test_peers_info_is_written_once_and_its_examples_are_valid(tmp_path: Path) -> None:
    (tmp_path / "raft").mkdir()
    write_peers_info(tmp_path, OS_FILES)
    file = tmp_path / "raft" / PEERS_INFO
    text = file.read_text()
    assert max(map(len, text.split("\n"))) <= 120
    examples = [f"[{part.partition(']')[0]}]" for part in text.split("[")[1:]]
    for has_non_voter, example in zip((False, True), examples, strict=True):
        (tmp_path / "example").write_text(example)
        assert [peer.non_voter for peer in read_peers(tmp_path / "example", OS_FILES)] == [False, has_non_voter]
    file.write_text("kept")
    write_peers_info(tmp_path, OS_FILES)
    assert file.read_text() == "kept"


def test_file_at_the_size_and_server_limits_is_accepted(tmp_path: Path) -> None:
    file = tmp_path / PEERS_JSON
    file.write_text(json.dumps([f"127.0.0.1:{port}" for port in range(1, 26)]).rjust(1 << 20))
    assert len(read_peers(file, OS_FILES)) == 25


def test_misplaced_file_is_found_with_a_separate_server_directory(tmp_path: Path) -> None:
    (tmp_path / PEERS_JSON).touch()
    with pytest.raises(ConfigError, match="wrong directory"):
        reject_misplaced(tmp_path, tmp_path / "disk", OS_FILES)
