"""Runs a cluster's servers inside the test process, on one event loop in a background thread.

These are the usual servers, with real sockets and files, but they start much faster. Unlike separate processes, they
can't be paused or lose power.
"""

import asyncio
import logging
import os
import signal
import threading
import time
from collections.abc import Coroutine
from concurrent.futures import Future
from pathlib import Path
from typing import Any, Final

from raftsim.agent import ConfigError
from raftsim.agent.agent import Agent
from raftsim.agent.config import load
from raftsim.agent.in_process import start_agent
from raftsim.agent.logs import Logs
from raftsim.agent.process import DEAD, RUNNING, ProcessId
from raftsim.base import system
from raftsim.local_cluster.cluster_spec import NodePlan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.server.storage.errors import StorageError

STOP_S: Final = 30.0  # long enough for any server to stop, even on a busy machine
_LOGGER: Final = logging.getLogger("raftsim")


class ServerLoop:
    """The event loop and log shared by in-process servers. Call `close` after the servers have stopped."""

    def __init__(self, directory: Path) -> None:
        self._log = (directory / "agents.log").open("a", encoding="utf-8")
        self._logger_settings = (_LOGGER.level, [*_LOGGER.handlers], _LOGGER.propagate)
        self.logs = Logs("INFO", as_json=False, stream=self._log)
        self.logs.release()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="raftsim servers", daemon=True)
        self._thread.start()

    def submit[T](self, work: Coroutine[Any, Any, T]) -> Future[T]:
        return asyncio.run_coroutine_threadsafe(work, self._loop)

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.run_until_complete(self._loop.shutdown_default_executor())
        self._loop.close()
        self.logs.close()
        self._log.close()
        level, _LOGGER.handlers, _LOGGER.propagate = self._logger_settings
        _LOGGER.setLevel(level)


class _ThisProcess(ProcessId):
    """The test process, which is where the server runs."""

    __slots__ = ()

    def state(self) -> str:
        return RUNNING


class LoopNode(ClusterNode):
    """A node that runs its agent on `loop` instead of in a separate process."""

    def __init__(self, plan: NodePlan, directory: Path, loop: ServerLoop) -> None:
        super().__init__(plan, directory, tied=True)
        self._loop = loop
        self._agent: Agent | None = None
        self._starting: Future[Agent] | None = None

    def process(self) -> ProcessId | None:
        return None if self._agent is None else _ThisProcess(os.getpid(), 0)

    def state(self) -> str:
        return DEAD if self._agent is None else RUNNING

    def launch(self) -> None:
        self._starting = self._loop.submit(self._start())

    def await_ready(self, deadline: float) -> None:
        assert self._starting is not None
        try:
            self._agent = self._starting.result(max(0.0, deadline - time.monotonic()))
        except TimeoutError:
            raise ClusterError(f"timed out waiting for {self.plan.name} to become ready") from None
        except (OSError, ConfigError, StorageError) as error:
            raise ClusterError(f"{self.plan.name} failed to start: {error}") from None

    def abandon(self) -> None:
        if self._starting is not None:
            self._starting.cancel()
        self.kill()

    def kill(self) -> bool:
        """Stop the server, giving work in progress up to a second to finish."""
        agent, self._agent = self._agent, None
        if agent is not None:
            self._loop.submit(agent.stop()).result(STOP_S)
        return agent is not None

    def signal(self, number: signal.Signals) -> bool:
        """Emulate sending a signal. Any terminating signal stops the server.

        SIGSTOP raises ClusterError, because it would pause the test itself.
        """
        if number == system.SIGSTOP:
            raise ClusterError(f"can't pause {self.plan.name} because it runs inside the test process")
        return self.state() == RUNNING if number == system.SIGCONT else self.kill()

    def power_off(self) -> None:
        raise ClusterError(f"can't power off {self.plan.name} because it runs inside the test process")

    def wait(self, timeout_s: float) -> bool:  # noqa: ARG002 - `kill` already waited
        return self._agent is None

    async def _start(self) -> Agent:
        flags = {"raftsim.bootstrap_wait": "0s"} if self.starts_new_cluster else {}
        config = load([self.directory / "agent.json"], flags, dev=False)
        return await start_agent(config, self._loop.logs, self._failed)

    def _failed(self, reason: str) -> None:
        _LOGGER.error("%s failed: %s", self.plan.name, reason)
