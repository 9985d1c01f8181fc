"""The standard output of a simulated agent."""

import io
from collections.abc import Callable
from typing import TextIO

from raftsim.agent_sim.process import Process


class AgentOutput:
    """Implements `agent.main.Output`. Text goes straight to `record`, for as long as the process is alive."""

    def __init__(self, process: Process, record: Callable[[str], None]) -> None:
        self.stdout: TextIO = _Stream(process, record)

    async def drain(self) -> None:
        """Do nothing, because no text is ever queued."""

    def flush(self, _timeout_s: float, /) -> bool:
        return True


class _Stream(io.StringIO):
    def __init__(self, process: Process, record: Callable[[str], None]) -> None:
        super().__init__()
        self._process = process
        self._record = record

    def write(self, text: str) -> int:
        if self._process.is_alive:
            self._record(text)
        return len(text)
