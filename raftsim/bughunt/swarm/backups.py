"""Saves and restores snapshots like an operator, and records both in the client history.

A save reads every key, and a restore writes every key. The checkers need each value to be written only once, so the
archive's values get a unique suffix before each restore.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from random import Random
from typing import Final

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.coverage import RESTORED
from raftsim.check import Operation
from raftsim.machine import run_to_completion
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.autopilot_config import WithAutopilot
from raftsim.machine.base import Machine
from raftsim.machine.standard import standard_machine
from raftsim.server.operator_restore import restore_steps
from raftsim.server.requests import OK, REFUSED, Outcome, ReadState
from raftsim.sim.workload import ITEM
from raftsim.sim.world import World

PART_BYTES: Final = 500  # Small parts let faults strike in the middle of a restore.
_SUFFIX: Final = "/restore-"


class Backups:
    """`keys` are the variables that the clients use. `seen` counts rare events."""

    def __init__(self, world: World, keys: Sequence[str], seen: Counter[str]) -> None:
        self._world = world
        self._keys = keys
        self._seen = seen
        self._archives: list[tuple[int, bytes]] = []  # index and state
        self._reads: list[Operation] = []
        self._writes: list[list[Operation]] = []  # for each restore
        self._stopped = False

    def history(self) -> list[Operation]:
        return [*self._reads, *(write for writes in self._writes for write in writes)]

    def stop(self) -> None:
        """Abandon the restores that haven't sent their last step."""
        self._stopped = True

    def save(self, server: str) -> None:
        called = self._world.now

        def record(outcome: Outcome) -> None:
            if outcome.kind != OK:
                return
            state = b"".join(outcome.value.parts)
            self._archives.append((outcome.value.meta.index, state))
            machine = _load(state)
            for key in self._keys:
                value, index = _read(machine, key)
                process = f"save.{len(self._reads) + 1}"
                self._reads.append(Operation(process, "get", key, None, value, called, self._world.now, index))

        self._world.submit(server, ReadState(), record)

    def restore(self, server: str, rng: Random) -> None:
        """Restore a random archive, if there is one."""
        if not self._archives:
            return
        saved_index, state = rng.choice(self._archives)
        machine = _load(state)
        writes = [self._relabel(machine, key, saved_index) for key in self._keys]
        self._writes.append(writes)
        state = b"".join(machine.snapshot())
        parts = [state[start : start + PART_BYTES] for start in range(0, len(state), PART_BYTES)]
        requests = restore_steps(parts, saved_index=saved_index, same_history=rng.random() < 0.7)

        def send_next(outcome: Outcome) -> None:
            try:
                request = requests.send(outcome)
            except StopIteration as end:
                self._finish(writes, end.value)
                return
            if self._stopped:
                writes.clear()
            else:
                self._world.submit(server, request, send_next)

        self._world.submit(server, next(requests), send_next)

    def _relabel(self, machine: Machine, key: str, index: int) -> Operation:
        """Make a key's archived value unique, and return the write that restoring it amounts to."""
        number = len(self._writes) + 1
        process = f"restore.{number}.{self._keys.index(key) + 1}"
        value, _ = _read(machine, key)
        if value is None:
            return Operation(process, "delete", key, None, None, self._world.now)
        value = f"{value.partition(_SUFFIX)[0]}{_SUFFIX}{number}"
        machine.apply(index, put(key, value).data)
        return Operation(process, "put", key, value, None, self._world.now)

    def _finish(self, writes: list[Operation], outcome: Outcome) -> None:
        if outcome.kind == REFUSED:
            writes.clear()
        elif outcome.kind == OK:
            self._seen[RESTORED] += 1
            for write in writes:  # The outcome only has the log index, which lacks the offset.
                write.returned = self._world.now


def without_restored_values(history: Iterable[Operation]) -> list[Operation]:
    """Omit the writes and reads of restored values, which all have their restore's index."""
    return [
        operation
        for operation in history
        if not any(isinstance(value, str) and _SUFFIX in value for value in (operation.argument, operation.output))
    ]


def _load(state: bytes) -> Machine:
    machine = WithAcl(WithAutopilot(standard_machine()))
    run_to_completion(machine.restore([state]))
    return machine


def _read(machine: Machine, key: str) -> tuple[str | None, int]:
    result = machine.query(get(key).query)
    variable = result["variable"]
    return variable and variable["Items"][ITEM], result["index"]
