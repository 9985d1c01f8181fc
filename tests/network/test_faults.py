"""Tests of faults of a live server: parsing, effect and report."""

import asyncio
import errno
import time
from pathlib import Path
from typing import Any

import pytest

from raftsim.network.clock import FaultyClock
from raftsim.network.disk_faults import DiskFaults
from raftsim.network.faults import Faults
from raftsim.raft.messages import Vote
from raftsim.server.faults.clock_model import ClockModel
from raftsim.server.faults.file_faults import MUTATING
from raftsim.server.faults.link_model import CUT, LOSS, SENT
from raftsim.server.peer_messages import PeerMessage
from raftsim.server.requests import OK, Outcome, RelayReply
from raftsim.server.storage.files import OsDirectory
from raftsim.trace.events import APPLY, DELIVER, DUPLICATE
from tests.network.helpers import vote
from tests.polling import eventually


class Wire:
    """Records the messages that a server sends and receives."""

    def __init__(self) -> None:
        self.got: list[PeerMessage] = []

    def __call__(self, message: PeerMessage) -> bool:
        self.got.append(message)
        return True


async def test_block_replaces_previously_blocked_peers() -> None:
    links, wire = Faults().links, Wire()
    links.block(["n2", "n3"])
    for peer in ("n2", "n3", "n4"):
        assert links.send(vote("n1", peer), wire)
    links.block(["n4"])
    links.arrive(vote("n2", "n1"), wire)
    links.arrive(vote("n4", "n1"), wire)
    assert wire.got == [vote("n1", "n4"), vote("n2", "n1")]
    assert links.dropped == 3


async def test_link_cut_is_unidirectional() -> None:
    faults, wire = Faults(), Wire()
    faults.change({"links": {"cuts": [["n2", "n1"]]}})
    faults.links.arrive(vote("n2", "n1"), wire)
    assert faults.links.send(vote("n1", "n2"), wire)
    assert wire.got == [vote("n1", "n2")]
    assert faults.report()["links"] == [["n2", "n1", CUT, 1]]
    assert faults.links.silences("n2")
    faults.change({"links": {}})
    assert not faults.links.silences("n2")


async def test_link_model_drops_duplicates_and_delays_messages() -> None:
    faults, wire = Faults(), Wire()
    faults.change(
        {"links": {"models": {"n2": {"loss": 1}, "n3": {"duplicate": 1, "delay": {"uniform": [0.01, 0.01]}}}}}
    )
    assert faults.links.send(vote("n1", "n2"), wire)
    assert faults.links.send(vote("n1", "n3"), wire)
    assert wire.got == []
    await eventually(lambda: len(wire.got) == 2)
    assert wire.got == [vote("n1", "n3")] * 2
    effects = {(peer, sign): count for _, peer, sign, count in faults.report()["links"]}
    assert effects == {("n2", LOSS): 1, ("n2", SENT): 1, ("n3", SENT): 1, ("n3", DUPLICATE): 1}


async def test_hold_queues_matching_messages_until_released() -> None:
    faults, wire = Faults(), Wire()
    match = {"kinds": ["vote"], "src": ["n2"], "term": ">= 2"}
    faults.change({"holds": {"h": {"match": match, "limit": 3}}})
    for term in range(1, 6):
        faults.links.arrive(vote("n2", "n1", term), wire)
    assert [message.term for message in wire.got if isinstance(message, Vote)] == [1, 5]  # 2, 3 and 4 are held
    held = faults.report()["holds"]["h"]
    assert (held["caught"], [number for number, _ in held["held"]]) == (3, [1, 2, 3])
    wire.got.clear()
    for verb, number in (("duplicate", 1), ("deliver", 1), ("drop", 2), ("deliver", 2)):
        faults.change({"release": {"hold": "h", "verb": verb, "numbers": [number]}})
    assert wire.got == [vote("n2", "n1", 2)] * 2
    faults.change({"holds": {}})
    assert faults.report()["holds"] == {}


@pytest.mark.parametrize(
    "changes",
    [
        {"nonsense": 1},
        {"links": 1},
        {"links": {"cuts": [["n1"]]}},
        {"links": {"models": {"n2": {"loss": 2}}}},
        {"links": {"models": {"n2": {"loss": True}}}},
        {"links": {"models": {"n2": {"delay": {"uniform": [1, 2, 3]}}}}},
        {"links": {"models": {"n2": {"delay": {"normal": [1]}}}}},
        {"links": {"models": {"n2": {"delay": {"often": [1]}}}}},
        {"holds": {"h": {"match": {"kinds": ["letter"]}}}},
        {"holds": {"h": {"match": {"term": "about 3"}}}},
        {"release": {"hold": "none", "verb": "drop", "numbers": []}},
        {"disk": {"failing": {"write": "EVIL"}}},
        {"disk": {"failing": {"think": "EIO"}}},
        {"clock": {"rate": 0, "set_at": 1, "shown": 1}},
        {"clock": {"rate": 1}},
        {"links": {"cuts": {}}},
        {"links": {"cuts": [1]}},
        {"links": {"clogs": [["n2", "n1"]]}},
        {"links": {"clogs": [["n2", "n1", 1, 2]]}},
        {"holds": []},
        {"holds": {"h": {"match": {}, "limit": 10**9 + 1}}},
        {"apply_s": -1},
        {"apply_s": 11},
    ],
    ids=str,
)
async def test_invalid_fault_request_changes_nothing(changes: dict[str, Any]) -> None:
    faults = Faults()
    with pytest.raises(ValueError, match=r"\w"):
        faults.change({"links": {"cuts": [["n2", "n1"]]}, **changes} if "links" not in changes else changes)
    assert not faults.links.cuts


async def test_slow_applies_and_messages_are_counted() -> None:
    faults = Faults()
    faults.change({"apply_s": 0.001})
    faults.acts[APPLY](None)
    faults.acts[DELIVER](vote("n1", "n2"))
    assert (faults.report()["applied_slowly"], faults.report()["messages"]) == (1, 1)


def test_injected_disk_full_and_sync_errors(tmp_path: Path) -> None:
    disk = DiskFaults()
    directory = disk.wrap(OsDirectory(tmp_path))
    file = directory.create("a", 10)
    disk.fill(5)
    with pytest.raises(OSError, match="No space left") as full:
        file.pwrite(b"x" * 10, 8)
    assert full.value.errno == errno.ENOSPC
    assert file.read() == bytes(8) + b"x" * 5  # the bytes that fit are written
    with pytest.raises(OSError, match="No space left"):
        directory.create("b", 1)
    disk.failing = {"sync": errno.EIO}
    with pytest.raises(OSError, match="Input/output error"):
        file.sync()
    disk.failing = {}
    file.sync()
    file.close()
    assert disk.effect_count == {"fill": 2, "fail": 1}


async def test_stalled_write_resumes_when_fault_is_cleared(tmp_path: Path) -> None:
    disk = DiskFaults()
    file = disk.wrap(OsDirectory(tmp_path)).create("a", 1)
    disk.stall(time.monotonic() + 3600)
    writing = asyncio.create_task(asyncio.to_thread(file.pwrite, b"x", 0))
    await eventually(lambda: disk.effect_count["stall"] == 1)
    assert not writing.done()
    disk.stall(0.0)
    await writing
    assert file.read() == b"x"
    file.close()


async def test_fast_clock_fires_timers_early() -> None:
    clock, fired = FaultyClock(), asyncio.Event()
    clock.start(fired.set)
    clock.wake_at(clock.now() + 3600)
    clock.set(ClockModel(time.monotonic(), clock.now(), 1_000_000))
    await asyncio.wait_for(fired.wait(), 30)
    clock.stop()


@pytest.mark.parametrize(
    "changes",
    [
        {"apply_s": 10},
        {"holds": {str(number): {"match": {}} for number in range(100)}},
        {"holds": {"h": {"match": {}, "limit": 10**9}}},
        {"disk": {"failing": dict.fromkeys(MUTATING, "EIO") | {"write": "ENOSPC", "open": "EROFS"}}},
    ],
)
async def test_request_at_a_limit_is_accepted(changes: dict[str, Any]) -> None:
    faults = Faults()
    faults.change({**changes, "links": {"cuts": [["n2", "n1"]]}})
    assert faults.links.silences("n2")


async def test_number_of_holds_is_limited() -> None:
    with pytest.raises(ValueError, match="too many holds"):
        Faults().change({"holds": {str(number): {"match": {}} for number in range(101)}})


@pytest.mark.parametrize("invalid", [{"hold": "other"}, {"verb": "keep"}, {"numbers": 1}])
async def test_invalid_release_is_rejected(invalid: dict[str, Any]) -> None:
    faults = Faults()
    faults.change({"holds": {"h": {"match": {}}}})
    with pytest.raises(ValueError, match="existing hold"):
        faults.change({"release": {"hold": "h", "verb": "drop", "numbers": [1], **invalid}})


async def test_report_is_empty_without_faults_or_raft_messages() -> None:
    faults = Faults()
    faults.acts[APPLY](None)
    faults.acts[DELIVER](RelayReply("n2", "n1", 1, Outcome(OK)))
    assert faults.report() == {"links": [], "holds": {}, "disk": {}, "applied_slowly": 0, "messages": 0}


async def test_empty_clock_section_restores_the_correct_time() -> None:
    faults = Faults()
    faults.change({"clock": {"set_at": 0, "shown": 1000, "rate": 1}})
    assert time.monotonic() + 1000 <= faults.clock.now() <= time.monotonic() + 1000
    faults.change({"clock": {}})
    assert time.monotonic() <= faults.clock.now() <= time.monotonic()
