"""A leader's fencing token keeps increasing where its term doesn't."""

import asyncio
import json

import aiohttp
import pytest

from raftsim.embed import LeadershipLost
from tests.embed.conftest import FAST_ELECTIONS


async def test_recovery_doesnt_reissue_a_token(embed, addresses, tmp_path):
    async with embed() as server:
        await server.wait_for_leadership()
    (tmp_path / "0").copy(tmp_path / "survivor")
    for _ in range(3):
        async with embed() as server:
            lost_token = await server.wait_for_leadership()

    (tmp_path / "survivor/server/raft/peers.json").write_text(json.dumps(addresses[:1]))
    async with embed(data_dir=tmp_path / "survivor") as server:
        assert lost_token < await server.wait_for_leadership() < 2**53


async def test_restore_into_a_rebuilt_cluster_ends_the_block_and_raises_the_token(embed, addresses, tmp_path):
    url = f"http://{addresses[1]}/v1/operator/snapshot"
    async with aiohttp.ClientSession(raise_for_status=True) as http:
        for _ in range(3):
            async with embed(http=addresses[1]) as server:
                old_token = await server.wait_for_leadership()
                archive = await (await http.get(url)).read()

        async with embed(data_dir=tmp_path / "rebuilt", http=addresses[1]) as server:

            async def job():
                async with server.leadership():
                    restores.append(asyncio.ensure_future(http.put(url, data=archive)))
                    await asyncio.Event().wait()

            restores = []
            with pytest.raises(LeadershipLost):
                await job()
            await restores[0]
            assert await server.wait_for_leadership() > old_token


async def test_sole_server_serves_after_listening_for_its_cluster(embed):
    async with embed(config={"raftsim": FAST_ELECTIONS["raftsim"] | {"bootstrap_wait": "200ms"}}) as server:
        assert await server.command(b"a") == 1
        assert await server.wait_for_leadership() == 1
