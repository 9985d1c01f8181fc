import bz2
import gzip
import io
import lzma
import os
import tarfile
import zipfile
from random import Random

import pytest

from raftsim.base.input import expansion, size
from raftsim.ops.logs.read_logs import read_logs
from raftsim.ops.logs.reading import sources
from raftsim.ops.logs.reading.file_names import server_names
from raftsim.ops.logs.reading.sources import Unreadable
from tests.ops.logs.logs import STEPS_DOWN, at

LOG = f"{at(0, STEPS_DOWN)}\n".encode()
CLUTTER = {
    "profile.prof": gzip.compress(Random(0).randbytes(5000)),
    "raft.db": bytes(16) + b"\xed\xda\x0c\xed\x02\0\0\0\0\x10\0\0" * 50,
    "run.jsonl.gz": gzip.compress(b'{"schema": 1}\n{"kind": "error"}\n'),
    "README.md": b"If the upgrade failed, call us.\n",
    "members.json": b'[\n {"Name": "n3", "Status": "failed", "Message": "error"}\n]',
    "empty.log": b"",
}


def zipped(files):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()


def tarred(files):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:gz") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
    return data.getvalue()


def read(directory, data):
    (directory / "saved").write_bytes(data)
    return read_logs([str(directory / "saved")])


@pytest.mark.parametrize(
    "save",
    [
        lzma.compress,
        bz2.compress,
        lambda data: gzip.compress(data.decode().encode("utf-8-sig")),
        lambda data: data.replace(b"\n", b"\r"),
        lambda data: bytes(5000) + data,
    ],
)
def test_compression_and_encodings(save, tmp_path):
    assert [event.text for event in read(tmp_path, save(LOG * 2)).events] == [at(0, STEPS_DOWN)] * 2


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be"])
def test_other_encodings_are_rejected(encoding, tmp_path):
    with pytest.raises(Unreadable, match=r"saved: .* as UTF-8"):
        read(tmp_path, LOG.decode().encode(encoding))


def test_utf_16_log_in_an_archive_is_reported(tmp_path):
    logs = read(tmp_path, zipped({"n1.txt": LOG.decode().encode("utf-16"), "n2.log": LOG}))
    assert logs.notes[0].endswith("n1.txt: UTF-16 isn't supported, so save the file as UTF-8.")


def test_invalid_byte_does_not_stop_the_analysis(tmp_path):
    assert len(read(tmp_path, LOG + LOG.replace(b"\n", b" caf\xe9\n") + LOG).events) == 3


@pytest.mark.parametrize("pack", [zipped, tarred])
def test_only_the_logs_in_nested_archives_are_read(pack, tmp_path):
    files = {"n1/logs/nomad.log.1.xz": lzma.compress(LOG), **CLUTTER}
    logs = read(tmp_path, pack({**files, "n2.tgz": tarred({"nomad.log": LOG}), "n3.zip": zipped({"out": LOG})}))
    assert sorted(event.server for event in logs.events) == ["n1", "n2", "n3"]
    assert [group.count for group in logs.digest.groups] == [3]
    assert (logs.problems, logs.skipped_files) == ([], 3)


@pytest.mark.linux
def test_directory_with_loops_and_pipes(tmp_path):
    for name, content in {"n1.log": LOG, **CLUTTER}.items():
        (tmp_path / name).write_bytes(content)
    (tmp_path / "loop").symlink_to(tmp_path)
    (tmp_path / "self.log").symlink_to(tmp_path / "self.log")
    (tmp_path / "same.log").symlink_to(tmp_path / "n1.log")
    os.mkfifo(tmp_path / "pipe.log")
    assert [event.server for event in read_logs([str(tmp_path)]).events] == ["n1"]


def test_corrupt_file_is_reported_and_the_rest_is_read(tmp_path):
    logs = read(
        tmp_path, zipped({"n1.log.gz": gzip.compress(LOG * 30)[:-9], "n2.log.xz": b"\xfd7zXZ\0?", "n3.log": LOG})
    )
    assert {event.server for event in logs.events} == {"n1", "n3"}
    assert logs.notes[0].endswith("n1.log.gz: it's truncated.")
    assert len(logs.notes) == 2


@pytest.mark.parametrize(
    ("data", "reason"),
    [(CLUTTER["raft.db"], "it's binary"), (b"\x28\xb5\x2f\xfd", "zstd"), (zipped({"a": LOG})[:-30], "not a zip file")],
    ids=["binary", "zstd", "truncated zip"],
)
def test_unreadable_files(data, reason, tmp_path):
    with pytest.raises(Unreadable, match=reason):
        read(tmp_path, data)


def test_archive_limits(tmp_path, monkeypatch):
    nested = LOG
    for _ in range(sources.MAX_NESTING):
        nested = zipped({"inner": nested})
    assert "nested more than" in read(tmp_path, zipped({"a.log": LOG, "b": nested})).notes[0]
    monkeypatch.setattr(expansion, "FREE_BYTES", 10_000)
    bomb = gzip.compress(gzip.compress(b"x" * 5_000_000))
    assert "expands to more than" in read(tmp_path, zipped({"a.log": LOG, "b.log": bomb})).notes[0]
    monkeypatch.setattr(sources, "MAX_FILES", 2)
    assert "more than 2 files" in read(tmp_path, tarred({f"n{n}.log": LOG for n in range(3)})).notes[0]


@pytest.mark.parametrize(
    "names",
    [
        {"nomad.log": ""},
        {"a/n1.log": "n1", "a/n1.log.2.gz": "n1", "b/n2.txt": "n2"},
        {"n1/var/log/syslog": "n1", "n1/nomad.log": "n1", "n2/nomad.log": "n2"},
        {"etcd-a/etcd/0.log": "etcd-a", "etcd-a/etcd/1.log": "etcd-a", "etcd-b/etcd/0.log": "etcd-b"},
        {"east/n1.log": "east/n1", "east/n2.log": "east/n2", "west/n1.log": "west/n1"},
    ],
)
def test_server_names(names):
    assert server_names(list(names)) == names


@pytest.mark.parametrize("save", [bytes, gzip.compress])
def test_total_size_is_limited(save, tmp_path, monkeypatch):
    monkeypatch.setattr(size, "MAX_STREAM_BYTES", 4 << 20)
    logs = read(tmp_path, save(LOG + (b"x" * 999 + b"\n") * 5000))
    assert len(logs.events) == 1
    assert "is larger than 4 MiB, so the rest was skipped" in logs.notes[0]


def test_zip_is_limited_in_a_pipe_but_not_on_disk(tmp_path, monkeypatch):
    monkeypatch.setattr(sources, "MAX_ZIP_BYTES", 100)
    archive = zipped({"a.log": LOG})
    assert read(tmp_path, archive).events
    read_end, write_end = os.pipe()
    os.write(write_end, archive)
    os.close(write_end)
    with open(read_end, "rb"), pytest.raises(Unreadable, match="zip file is larger than 100 bytes"):
        read_logs([f"/dev/fd/{read_end}"])
