"""Servers that report their incarnations in discovery share a cluster with those that don't."""

from contextlib import ExitStack

import pytest

from tests.agent.rebuilds import INITIAL, Site
from tests.compatibility.releases import source_of
from tests.polling import wait_until

pytestmark = [pytest.mark.upgrade, pytest.mark.live]

LAST_WITH_ONLY_FOUNDERS = "dee8deda"


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    return source_of(LAST_WITH_ONLY_FOUNDERS, tmp_path_factory.mktemp("old"))


@pytest.mark.parametrize("old_numbers", [(), (1,), (2, 3)])
def test_bootstrap_and_replacement_with_the_earlier_release(tmp_path, old, old_numbers):
    with ExitStack() as stack:
        site = Site(tmp_path, "complete retry_join", stack)
        site.start(*(number for number in INITIAL if number not in old_numbers))
        site.start(*old_numbers, source=old)
        cluster_id = site.cluster_id(*INITIAL)
        site.write("bootstrapped")
        site.kill(3)
        site.erase(3)
        site.start(3, source=old)
        assert site.cluster_id(*INITIAL) == cluster_id
        site.write("replaced")
        wait_until(lambda: site.status(3)["why"]["memory"] is None)
