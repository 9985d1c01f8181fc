"""What the comparison in tests/conformance/ can't see of the agent's stand-in."""

import gc

import aiohttp

from raftsim.testing import simulate


def test_metrics_only_depend_on_the_seed():
    async def main(cluster):
        async with aiohttp.request("GET", f"{cluster.address}/v1/metrics") as response:
            return await response.json()

    first = simulate(main)
    gc.collect()
    assert simulate(main) == first
