"""The processes that replay a state machine's commands with other hash seeds and clocks (sim/hash_seed_check.py).

They're kept until another module's state machine is replayed, because a property test replays every example.
"""

import atexit
import os
import subprocess
from contextlib import suppress
from pkgutil import resolve_name
from threading import Lock
from typing import Any, Final

import msgpack

from raftsim.base.child_interpreter import launching_worker
from raftsim.machine.plain_class import MachineFactory
from raftsim.machine.user_errors import USER_ERRORS, CannotReplay, describe_error

# Two random seeds would order half of all pairs alike. These disagree on common names, such as "a", "b", and "c".
_HASH_SEEDS: Final = (8, 38)
# In 2001 and 2037. They differ in every unit, so even a command that only reads the year or the weekday differs.
_UNIX_TIMES: Final = (981_173_106, 2_139_324_521)
# It's looked up by name, because a worker can't import a mutant's copy of the package.
_IMPORTER: Final = "raftsim.agent.import_state_machine:import_from_file"
_IN_WORKER: Final = "_RAFTSIM_REPLAY_WORKER"


class _Worker:
    def __init__(self, hash_seed: int, unix_time: int) -> None:
        environment = os.environ | {"PYTHONHASHSEED": str(hash_seed), _IN_WORKER: "1"}
        with launching_worker("raftsim.agent_sim.replay_worker:main", unix_time) as launch:
            self._process = subprocess.Popen(launch.command, env=environment, **launch.options)
        self._responses = launch.responses

    def send(self, request: bytes) -> None:
        assert self._process.stdin is not None
        self._process.stdin.write(request)
        self._process.stdin.flush()

    def receive(self) -> Any:
        return msgpack.Unpacker(self._responses, max_buffer_size=0, unicode_errors="surrogatepass").unpack()

    def close(self) -> None:
        with suppress(OSError), self._responses, self._process:
            self._process.kill()


class _Workers:
    def __init__(self) -> None:
        self._workers: list[_Worker] = []
        self._owner = 0, ""  # the process that started the workers, and the module that they imported
        self._lock = Lock()

    def replay(self, machine: str | MachineFactory, history: list[Any]) -> list[Any]:
        """Return each worker's steps. `machine` is a factory, or a name with an absolute path."""
        if _IN_WORKER in os.environ:
            raise CannotReplay("this process is already a replay")
        source, sendable = _sendable(machine)
        with self._lock:
            try:
                responses = self._exchange(source, msgpack.packb((sendable, history)))
            except BaseException as error:
                self.close()  # Otherwise, the next replay could read this one's response.
                if isinstance(error, Exception):  # A failure of this optional check must not fail the user's run.
                    raise CannotReplay(f"the replay process failed or timed out: {describe_error(error)}") from None
                raise
        for response in responses:
            if isinstance(response, str):
                raise CannotReplay(response)
        return responses

    def _exchange(self, source: str, request: bytes) -> list[Any]:
        if self._owner != (os.getpid(), source):
            self.close()
            self._owner = os.getpid(), source
            self._workers.extend(map(_Worker, _HASH_SEEDS, _UNIX_TIMES))
        for worker in self._workers:
            worker.send(request)
        return [worker.receive() for worker in self._workers]

    def close(self) -> None:
        if self._owner[0] == os.getpid():  # After a fork, they belong to the parent.
            for worker in self._workers:
                worker.close()
        self._workers = []
        self._owner = 0, ""


def _sendable(machine: str | MachineFactory) -> tuple[str, str | bytes]:
    """Return a state machine's module, and its name or its pickled factory. Raises CannotReplay."""
    if isinstance(machine, str):
        return machine.rpartition(":")[0], machine
    try:
        from raftsim.agent.pickled_factory import pickled, source_of  # noqa: PLC0415 - cloudpickle may be missing

        return source_of(machine), pickled(machine, resolve_name(_IMPORTER))
    except USER_ERRORS as error:
        raise CannotReplay(f"the factory can't be sent to another process: {describe_error(error)}") from None


WORKERS: Final = _Workers()
atexit.register(WORKERS.close)
