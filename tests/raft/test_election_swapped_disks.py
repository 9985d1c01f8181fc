"""Tests for a server whose old disk and replacement both campaign. A term has at most one leader (paper 5.2)."""

from random import Random

import pytest

from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import CONFIG, NOOP, Entry, HardState
from raftsim.raft.messages import Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, LEADER, LEARNER, VOTER
from raftsim.raft.settings import Settings
from raftsim.raft.vote_refusals import HAS_VOTED
from tests.raft.disk import HandDisk
from tests.raft.harness import PLAIN, Cluster, log_of

OLD, NEW = 0, 7  # the incarnations of c's disks
INITIAL = of("a", "b", "c")
DEMOTED = simple(INITIAL, [Change(LEARNER, "c")])
PRE_VOTE = Settings(stickiness=False, check_quorum=False)


def promotion(term, incarnation):
    return Entry(term, CONFIG, simple(DEMOTED, [Change(VOTER, "c", incarnation=incarnation)]))


# The entries after the initial configuration on c's old disk. Its replacement always has an uncommitted promotion.
DEMOTION = Entry(1, CONFIG, DEMOTED)
NEW_TERM = Entry(2, NOOP)  # A leader commits an entry in its own term before it changes the membership.
OLD_LOGS = {"leaving": [DEMOTION], "outdated": [], "promoted again": [DEMOTION, NEW_TERM, promotion(2, OLD)]}
ELECTABLE = {"leaving": {OLD, NEW}, "outdated": {NEW}, "promoted again": {OLD}}


class SwappedDisks(Cluster):
    """Servers a and b have the committed entries, and all disks are in term 2."""

    def __init__(self, old_log="leaving", settings=PLAIN):
        super().__init__("a", "b", "c", settings=settings)
        for id in "ab":
            self._mount(id, self._disk([DEMOTION, NEW_TERM] if old_log == "promoted again" else [DEMOTION]))
        self.disks = {OLD: self._disk(OLD_LOGS[old_log], OLD), NEW: self._disk([DEMOTION, promotion(1, NEW)], NEW)}
        self.swap(NEW)

    def _disk(self, entries, incarnation=0):
        return HandDisk(HardState(2), [*log_of(INITIAL), *entries], incarnation)

    def _mount(self, id, disk):
        self.collect()
        self[id].disk = disk
        self[id].restart()

    def swap(self, incarnation):
        self._mount("c", self.disks[incarnation])
        self["c"].wake()  # ends the incarnation check, so that the next timer is the election timeout

    def campaign(self, incarnation):
        """Start c from this disk, and deliver its vote requests. The replies stay on their way."""
        self.swap(incarnation)
        self["c"].time_out()
        self.deliver(lambda message: isinstance(message, Vote))


@pytest.mark.parametrize(("first", "second"), [(OLD, NEW), (NEW, OLD)])
@pytest.mark.parametrize("restart", [False, True])
def test_voters_reject_the_second_disk(first, second, restart):
    cluster = SwappedDisks()
    cluster.campaign(first)
    cluster.deliver()
    assert (cluster.raft("c").role, cluster.raft("c").term) == (LEADER, 3)
    cluster.collect().clear()
    if restart:
        cluster["a"].restart()
        cluster["b"].restart()
    cluster.campaign(second)
    cluster.deliver()
    assert (cluster.raft("c").term, cluster.raft("c").refusals) == (3, {"a": HAS_VOTED, "b": HAS_VOTED})
    assert cluster.raft("c").role != LEADER
    assert cluster.elect("a").raft.term == 4


@pytest.mark.parametrize(
    ("first", "second", "old_log"), [(OLD, NEW, "leaving"), (NEW, OLD, "leaving"), (NEW, OLD, "outdated")]
)
def test_second_disk_ignores_votes_for_the_first(first, second, old_log):
    """An outdated disk would lead without the committed demotion, because no voter has compared its log."""
    cluster = SwappedDisks(old_log)
    cluster.campaign(first)
    cluster.swap(second)
    assert [reply.granted for reply in cluster.net] == [True, True]
    cluster["c"].time_out()
    cluster.deliver(lambda message: isinstance(message, VoteReply))
    assert (cluster.raft("c").role, cluster.raft("c").term) == (CANDIDATE, 3)


@pytest.mark.parametrize("incarnation", [OLD, NEW])
def test_vote_is_repeated_for_the_same_disk_until_a_restart(incarnation):
    voter = SwappedDisks()["a"]
    request = Vote(3, "c", "a", 3, 1, incarnation=incarnation)
    voter.receive(request, request)
    assert [reply.granted for reply in voter.took(VoteReply)] == [True, True]
    voter.restart()
    voter.receive(request)
    assert voter.only(VoteReply).reason == HAS_VOTED


def random_winners(cluster, rng):
    """Return the disks that won each term, while votes arrive in any order and any number of times."""
    winners = {}
    for _ in range(150):
        votes = [message for message in cluster.collect() if isinstance(message, (Vote, VoteReply))]
        draw = rng.random()
        if draw < 0.15 or not votes:
            cluster.swap(rng.choice([OLD, NEW]))
            cluster["c"].time_out()
        elif draw < 0.2:
            cluster[rng.choice("ab")].restart()
        else:
            message = rng.choice(votes[-8:])
            cluster[message.dst].receive(message)
        if cluster.raft("c").role == LEADER:
            winners.setdefault(cluster.raft("c").term, set()).add(cluster["c"].disk.incarnation)
    return winners


@pytest.mark.parametrize("old_log", OLD_LOGS)
@pytest.mark.parametrize("settings", [PLAIN, PRE_VOTE], ids=["plain", "pre-vote"])
def test_one_disk_wins_each_term_in_random_orders(old_log, settings):
    elected = set()
    for seed in range(40):
        for term, disks in random_winners(SwappedDisks(old_log, settings), Random(seed)).items():
            assert len(disks) == 1, (seed, term)
            elected |= disks
    assert elected == ELECTABLE[old_log]
