"""The same seed gives the same run."""

import logging
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

from raftsim.agent_sim.log_routing import LogRouter
from raftsim.sim.keyed_random import SLOT_S, KeyedRandom
from tests.agent_sim.steps import random_run
from tests.hashseeds import outputs

PROGRAM = """
from tests.agent_sim.steps import random_run
for seed in (3, 2):
    print(random_run(seed))
"""


def test_digests_match_across_runs_processes_and_hash_seeds():
    first, second, *repeated = map(random_run, (2, 3, 2, 3))
    assert first != second
    assert repeated == [first, second]
    assert outputs(PROGRAM) == [[second, first]] * 2


def test_log_of_another_thread_is_not_part_of_a_run():
    router, process, logger = LogRouter(), Mock(), logging.getLogger("raftsim.rpc")
    with router.installed(), ThreadPoolExecutor(1) as thread:
        router.running.process = process
        thread.submit(logger.warning, "from a live server").result()
        logger.warning("from the simulation")
    assert [call.args[0].msg for call in process.logger.handle.mock_calls] == ["from the simulation"]


def test_keyed_draw_depends_only_on_seed_key_and_time_slot():
    draws = KeyedRandom(1)
    value = draws.at(0, "a").gauss(0, 1)
    others = {draws.at(0, "b").gauss(0, 1), draws.at(SLOT_S, "a").gauss(0, 1), KeyedRandom(2).at(0, "a").gauss(0, 1)}
    assert value not in others
    assert draws.at(SLOT_S / 2, "a").gauss(0, 1) == value
