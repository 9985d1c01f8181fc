"""The drill that wipes the server from which a cluster grew. It restarts with its first settings, and no join list."""

import asyncio
from typing import Final

from raftsim.bughunt.agent_swarm.cluster_operator import Operator
from raftsim.bughunt.agent_swarm.oracle.results import BOOTSTRAP
from raftsim.bughunt.agent_swarm.procedures import bootstrap, grow_to_tolerate_failure, start_servers
from raftsim.bughunt.agent_swarm.stored_logs import logs_by_history

_FOUNDING_KEYS: Final = ("server.bootstrap_expect", "raftsim.servers", "raftsim.join")
_JOIN_KEYS: Final = tuple(f"server.server_join.{key}" for key in ("retry_join", "start_join", "retry_max"))


async def wipe_first_server(operator: Operator, fault: str, down_s: float) -> None:
    deployment, world = operator.deployment, operator.world
    await grow_to_tolerate_failure(operator)
    first, *others = deployment.members
    deployment.members[:] = [first]
    await bootstrap(operator)
    first_settings = {key: world.settings(first).get(key) for key in _FOUNDING_KEYS} | dict.fromkeys(_JOIN_KEYS)
    deployment.members += others
    deployment.publish_names()
    await start_servers(operator, others)
    await operator.until(operator.reconcile)

    if deployment.setup.has_slow_dns:
        deployment.prevent_second_bootstrap([first])  # The members can't dial it in time.
    else:
        deployment.overrides[first] = first_settings
    if fault == "crash":
        world.crash(first)
    else:
        world.power_off(first)
    deployment.take_disk(first)
    await asyncio.sleep(down_s)
    deployment.start(first)

    async def find_problem() -> str:
        if len(logs_by_history(world, deployment.members)) > 1:
            operator.fail(BOOTSTRAP, f"{first} bootstrapped a second cluster, although its own was up and reachable")
        if deployment.setup.has_slow_dns:
            # Its settings have changed, so it waits for the operator once autopilot has removed it.
            return await operator.reconcile()
        if not (world.leader() and logs_by_history(world, [first])):
            return f"{first} hasn't found its cluster"
        if first_settings["raftsim.servers"]:
            return ""  # If autopilot has removed it, it waits for the operator.
        is_member = any(peer["id"] == deployment.id_of(first) for peer in await operator.peers())
        return "" if is_member else f"{first} has found its cluster, but hasn't joined it"

    await operator.until(find_problem)
    deployment.overrides.pop(first, None)
    deployment.restart(first)
