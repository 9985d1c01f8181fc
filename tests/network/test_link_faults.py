"""The timing and bookkeeping of link faults on a live server."""

import asyncio
import json
from unittest.mock import Mock

import pytest

from raftsim.network import link_faults
from raftsim.network.faults import Faults
from raftsim.network.link_faults import Hold
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.faults.message_match import Match
from raftsim.server.peer_messages import Known, MemberInfo, PeerInfo
from raftsim.server.requests import OK, Outcome, RelayReply
from tests.network.helpers import vote
from tests.network.test_clock import use_virtual_time

VOTE = vote("n1", "n2")
REPLY = RelayReply("n1", "n2", 1, Outcome(OK))


@pytest.mark.parametrize(
    ("message", "model", "times", "effects"),
    [
        (VOTE, {}, [1003], {}),
        (VOTE, {"bytes_per_s": 32, "duplicate": 1}, [1005, 1007], {"duplicate": 1, "thin": 2}),
        (REPLY, {"loss": 1, "duplicate": 1}, [1003], {}),  # forwarded requests are only delayed
    ],
)
async def test_link_model_schedules_each_copy(monkeypatch, message, model, times, effects) -> None:
    now = use_virtual_time(monkeypatch, link_faults)
    faults, sent = Faults(), []

    def transmit(_message: object) -> bool:
        sent.append(now())
        return True

    faults.change({"links": {"models": {"n2": {"delay": {"uniform": [3, 3]}, **model}}}})
    assert faults.links.send(message, transmit)
    await asyncio.sleep(60)
    assert sent == times
    assert {effect: count for _, _, effect, count in faults.report()["links"]} == {"sent": 1, **effects}


async def test_full_queue_drops_every_copy(monkeypatch: pytest.MonkeyPatch) -> None:
    use_virtual_time(monkeypatch, link_faults)
    faults = Faults()
    faults.change({"links": {"models": {"n2": {"duplicate": 1, "bytes_per_s": 1, "queue_bytes": 1}}}})
    for _ in range(2):
        faults.links.send(VOTE, Mock())
    assert ["n1", "n2", "queue", 3] in faults.report()["links"]


async def test_clogged_link_delivers_at_its_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    now = use_virtual_time(monkeypatch, link_faults)
    faults, delivered = Faults(), []
    faults.change({"links": {"clogs": [["n1", "n2", 2500]]}})
    faults.links.arrive(VOTE, lambda _: delivered.append(now()))
    await asyncio.sleep(2000)
    assert delivered == [2500]
    assert faults.report()["links"] == [["n1", "n2", "clog", 1]]


@pytest.mark.parametrize(("clogs", "time_s"), [([], 1000), ([["n1", "n2", 1500]], 1500), ([["n1", "n2", 2800]], 2800)])
async def test_changed_clog_delivers_once_at_its_new_end(monkeypatch, clogs, time_s):
    now = use_virtual_time(monkeypatch, link_faults)
    faults, delivered = Faults(), []
    faults.change({"links": {"clogs": [["n1", "n2", 2500]]}})
    faults.links.arrive(VOTE, lambda _: delivered.append(now()))
    faults.change({"links": {"clogs": clogs}})
    await asyncio.sleep(2000)
    assert delivered == [time_s]


@pytest.mark.parametrize("side", ["send", "arrive"])
@pytest.mark.parametrize("restarts", [False, True])
async def test_last_roster_that_a_cut_dropped_follows_the_heal(side, restarts) -> None:
    faults, passed = Faults(), Mock()
    handle = getattr(faults.links, side)
    old, new = (MemberInfo("n1", "n2", (Known(PeerInfo("n3", "n3", "n3:1", 3), mark),)) for mark in ("", "leaving"))
    faults.change({"links": {"cuts": [["n1", "n2"]]}})
    for message in (old, new, VOTE):
        handle(message, passed)
    passed.assert_not_called()
    faults.change({"links": {"cuts": []}})
    passed = Mock() if restarts else passed
    for _ in range(2):
        handle(VOTE, passed)
    assert [call.args[0] for call in passed.call_args_list] == ([VOTE, VOTE] if restarts else [new, VOTE, VOTE])


async def test_only_blocked_peers_and_sources_of_cuts_are_silenced() -> None:
    faults = Faults()
    faults.change(json.loads('{"links": {"cuts": [["n2", "n1"]]}}'))
    faults.links.block(["n4"])
    assert [peer for peer in ("n1", "n2", "n3", "n4") if faults.links.silences(peer)] == ["n2", "n4"]


@pytest.mark.parametrize(
    ("verb", "deliveries", "held"), [("deliver", 2, [2]), ("drop", 0, [2]), ("duplicate", 2, [1, 2, 3])]
)
async def test_release_handles_every_listed_message(verb: str, deliveries: int, held: list[int]) -> None:
    faults = Faults()
    deliver = Mock(side_effect=ProtocolViolation("must not interrupt the release"))
    faults.change({"holds": {"h": {"match": {}}}})
    for _ in range(3):
        faults.links.arrive(VOTE, deliver)
    faults.change(json.loads(f'{{"release": {{"hold": "h", "verb": "{verb}", "numbers": [1, 9, 3]}}}}'))
    assert deliver.call_count == deliveries
    assert list(faults.links.holds["h"].held) == held


def test_default_hold_takes_a_limited_number_of_raft_messages() -> None:
    hold, deliver = Hold(Match(), None), Mock()
    assert not hold.takes(REPLY, deliver)
    assert sum(hold.takes(VOTE, deliver) for _ in range(10_001)) == 10_000
