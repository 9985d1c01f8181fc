"""A wiped founder has no vote until it has caught up, in clusters whose configurations don't list their disks."""

from contextlib import ExitStack

import pytest

from raftsim.raft.vote_refusals import LOST_DISK
from tests.agent.rebuilds import FIRST_ALONE, INITIAL, Site
from tests.compatibility.releases import source_of
from tests.polling import wait_until

pytestmark = [pytest.mark.upgrade, pytest.mark.live]

COMMITS = {"0.4.0": "dee8deda", "0.6.0": "edce2bdec"}
WIPED, OTHERS = 1, (2, 3)
NEVER_CAMPAIGNS = {"fast_failover": False, "election_timeout_max": "24h", "dead_after": "72h"}


@pytest.fixture(scope="module")
def sources(tmp_path_factory):
    return {release: source_of(commit, tmp_path_factory.mktemp(release)) for release, commit in COMMITS.items()}


def election_result(status, voter):
    """Return "elected", "no vote" if the candidate didn't count `voter` because of its disk, or None for neither."""
    if status["leader"]:
        return "elected"
    election = status["why"]["last_election"]
    return "no vote" if election and election["refused"].get(voter) == LOST_DISK else None


@pytest.mark.parametrize(
    "on_0_6_0",
    [
        pytest.param((), id="all upgraded", marks=pytest.mark.soak),
        pytest.param((WIPED,), id="founder on 0.6.0"),
        pytest.param(OTHERS, id="others on 0.6.0"),
    ],
)
@pytest.mark.parametrize(("creator", "way"), [("0.4.0", "complete retry_join"), ("0.6.0", FIRST_ALONE)])
def test_wiped_founder_has_no_vote_until_it_has_caught_up(tmp_path, sources, creator, way, on_0_6_0):
    with ExitStack() as stack:
        site = Site(tmp_path, way, stack)

        def start(number, **settings):
            site.start(number, source=sources["0.6.0"] if number in on_0_6_0 else None, **settings)

        site.start(*INITIAL, source=sources[creator])
        wait_until(lambda: list(site.machines.peers(WIPED).values()) == [True] * 3)
        site.write("acknowledged")
        founder = site.status(WIPED)["id"]
        site.kill(*INITIAL)
        site.erase(WIPED)

        for number in OTHERS:
            start(number)
        cluster_id = site.cluster_id(*OTHERS)
        leader, survivor = OTHERS if site.status(OTHERS[0])["role"] == "leader" else OTHERS[::-1]

        # The founder joins through a follower that hasn't noticed its leader's exit, so it gets no entries.
        site.kill(survivor)
        start(survivor, raftsim=NEVER_CAMPAIGNS)
        site.cluster_id(*OTHERS)
        site.kill(leader)
        start(WIPED)
        wait_until(lambda: site.status(WIPED)["cluster_id"] == cluster_id)

        site.kill(survivor)
        start(survivor)
        assert wait_until(lambda: election_result(site.status(survivor), founder)) == "no vote"
        assert site.status(survivor)["why"]["votes"]["quorums"][0][founder] == "0"

        start(leader)
        wait_until(lambda: site.read(WIPED) == "acknowledged")
        wait_until(lambda: site.status(WIPED)["why"]["memory"] is None)
        site.write("promoted")
        site.kill(leader)
        site.write("needs the new vote")
