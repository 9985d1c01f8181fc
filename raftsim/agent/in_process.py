"""Start an agent in another program's event loop, without the process-wide setup that `main.py` does."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from raftsim.agent import ConfigError
from raftsim.agent.agent import Agent
from raftsim.agent.config import AgentConfig, with_open_file_limit
from raftsim.agent.logs import Logs
from raftsim.agent.runtime import Runtime
from raftsim.base import system
from raftsim.machine.base import Machine


async def start_agent(
    config: AgentConfig,
    logs: Logs | None,
    on_failure: Callable[[str], None],
    *,
    machine: Machine | None = None,
    serves_api: bool = True,
    runtime: Runtime | None = None,
) -> Agent:
    """Start an agent, and return it as soon as its ports are open. See `Agent` for the arguments and exceptions.

    If this fails or is canceled, it leaves nothing running.
    """
    if system.IS_WINDOWS:
        raise ConfigError(system.NO_SERVERS)
    max_files = system.resource.getrlimit(system.resource.RLIMIT_NOFILE)[0]
    agent = Agent(
        with_open_file_limit(config, max_files),
        logs,
        on_failure,
        machine=machine,
        serves_api=serves_api,
        runtime=runtime,
    )
    try:
        await defer_cancellation(agent.start())
    except asyncio.CancelledError:
        await defer_cancellation(agent.stop())
        raise
    return agent


async def defer_cancellation(work: Coroutine[Any, Any, None]) -> None:
    """Run `work` to completion even if the caller is canceled, and only then propagate the cancellation.

    With `asyncio.shield`, the caller would continue while `work` still held its ports and files.
    """
    task = asyncio.create_task(work)
    cancellation: asyncio.CancelledError | None = None
    while not task.done():
        try:
            await asyncio.wait({task})
        except asyncio.CancelledError as error:
            cancellation = error
    if cancellation is not None:
        raise cancellation from task.exception()
    task.result()
