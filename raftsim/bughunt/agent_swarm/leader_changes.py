"""The drill that changes a healthy cluster's leader while every member receives writes."""

import asyncio
from typing import Final

from raftsim.bughunt.agent_swarm.cluster_operator import Operator, describe
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.procedures import demote, remove, transfer
from raftsim.bughunt.agent_swarm.repair import check_users
from raftsim.server.requests import UNKNOWN
from raftsim.storm.promises.check_names import SMOOTH_HANDOVER

WAYS: Final = ("remove", "remove", "demote", "transfer")
_WRITERS: Final = 2  # for each member
_MAX_WRITES: Final = 12  # for each writer


async def replace_leader(operator: Operator, how: str) -> None:
    deployment, world = operator.deployment, operator.world
    await check_users(operator)  # This idles the users, whose large writes could fill a slow link.
    old_leader = world.leader()
    if len(deployment.members) < 2 or old_leader is None:
        return
    replies: list[Reply] = []

    async def keep_writing(name: str) -> None:
        for _ in range(_MAX_WRITES):
            if world.leader() != old_leader:
                return
            await asyncio.sleep(operator.rng.uniform(0, deployment.setup.delay_s))
            replies.append(await operator.request("PUT", "/v1/var/ballast/0", {"Items": {"data": ""}}, via=name))

    writers = asyncio.gather(*map(keep_writing, deployment.members * _WRITERS))
    if how == "remove":
        await remove(operator, "leader", "running", 1)
    elif how == "demote":
        await demote(operator, "leader")
    else:
        await transfer(operator)
    await writers
    if deployment.setup.has_slow_disks:
        return  # A sync then takes as long as an election timeout, so any election can fail.
    for reply in replies:
        has_left = how == "remove" and reply.call.via == old_leader
        if reply.status != 200 and (reply.outcome == UNKNOWN or not has_left):
            operator.fail(SMOOTH_HANDOVER, f"{reply.call} {describe(reply)} during the task '{how}', without a fault")
