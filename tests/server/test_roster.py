"""Tests of the roster of known servers, and of how servers exchange it."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from raftsim.server.peer_messages import Known, MemberInfo, PeerInfo
from raftsim.server.roster import LEAVING, MAX_SEEN, PRUNED, Roster
from tests.server.harness import follower_of_b

A, B, C, D = (PeerInfo(id, f"{id}.global", f"{id}:1", 3) for id in "abcd")


def linked_roster() -> Roster:
    """Return a's roster after links to b, c, and d have opened."""
    roster = Roster(A)
    for info in (B, C, D):
        roster.link_opened(info)
    return roster


@pytest.mark.parametrize("id", ["0", "z"])
def test_new_server_prunes_only_its_predecessor_at_the_address(id: str) -> None:
    roster = linked_roster()
    successor = replace(C, id=id)
    for _ in range(2):  # reconnecting changes nothing
        roster.link_opened(successor)
        assert list(roster.known.values()) == [Known(A), Known(B), Known(C, PRUNED, 1), Known(D), Known(successor)]


def test_only_changed_records_are_ranked(monkeypatch: pytest.MonkeyPatch) -> None:
    roster = linked_roster()
    precedence = Mock(side_effect=lambda known: known.stamp)
    monkeypatch.setattr("raftsim.server.roster._precedence", precedence)
    roster.merge([Known(A), Known(B), Known(C, LEAVING, 1), Known(D)])
    assert roster.get_mark("c") == LEAVING
    assert {call.args[0].info for call in precedence.call_args_list} == {C}


@pytest.mark.parametrize("other", [B, D])
def test_members_can_swap_addresses(other: PeerInfo) -> None:
    roster = linked_roster()
    roster.link_opened(replace(C, address=other.address), is_member=True)
    assert roster.get_mark(other.id) == ""
    roster.link_opened(replace(other, address="c:1"), is_member=True)
    assert (roster.info("c").address, roster.info(other.id).address) == (other.address, "c:1")


def test_stamp_advances_only_when_a_record_changes() -> None:
    roster = linked_roster()
    for mark, stamp in [(PRUNED, 1), (PRUNED, 1), (LEAVING, 2), (PRUNED, 3)]:
        roster.mark("b", mark)
        assert roster.known["b"] == Known(B, mark, stamp)
    roster.link_opened(B)
    assert roster.known["b"] == Known(B, "", 4)


def test_mark_for_unknown_server_is_ignored() -> None:
    roster = linked_roster()
    roster.mark("z", LEAVING)
    assert roster.get_mark("z") == ""


def test_name_lookup_returns_every_exact_match() -> None:
    roster = linked_roster()
    roster.link_opened(replace(C, id="z"))
    assert roster.ids_with_name("c.global") == ["c", "z"]


def test_merge_keeps_the_record_with_the_highest_stamp() -> None:
    roster = linked_roster()
    upgraded = replace(B, build="9.9")
    roster.merge([Known(upgraded, "", 2), Known(B, PRUNED, 1)])
    assert (roster.known["b"], roster.info("b")) == (Known(upgraded, "", 2), upgraded)


@pytest.mark.parametrize(
    ("received", "stamp"),
    [(Known(A, "", 5), 5), (Known(A, LEAVING, 5), 6), (Known(replace(A, address="old:1"), "", 5), 6)],
)
def test_server_refutes_only_incorrect_records_of_itself(received: Known, stamp: int) -> None:
    roster = linked_roster()
    roster.merge([received])
    assert roster.known["a"] == Known(A, "", stamp)


def test_full_roster_ignores_new_servers_but_accepts_updates() -> None:
    roster = linked_roster()
    roster.merge(Known(replace(B, id=str(number))) for number in range(MAX_SEEN))
    roster.mark("b", LEAVING)
    assert (len(roster.known), roster.get_mark("b")) == (MAX_SEEN, LEAVING)


def test_roster_is_sent_only_to_peers_that_may_lack_it() -> None:
    roster = linked_roster()
    network = follower_of_b()

    def recipients(peers: str = "bc") -> str:
        roster.send_updates(network, {id: f"{id}:1" for id in peers})
        return "".join(message.dst for message in network.took(MemberInfo))

    network.linked.remove("c")
    assert recipients() == "b"
    network.linked.add("c")
    assert recipients() == "c"
    roster.merge([Known(B)])
    assert recipients() == ""
    roster.link_opened(B)
    assert recipients() == "b"
    roster.mark("d", LEAVING)
    assert recipients() == "bc"
    assert recipients(peers="b") == ""
    assert recipients() == "c"
