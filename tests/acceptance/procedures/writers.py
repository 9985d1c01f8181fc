"""Python clients with sessions that write in the background, and a record of the writes that must survive."""

import asyncio
import threading
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager
from itertools import count

from raftsim.client import Client, Refused, Unknown
from tests.acceptance.historians import PATIENT
from tests.acceptance.procedures.deployment import Deployment
from tests.acceptance.procedures.transcript import note
from tests.agent.processes import PATIENCE_S
from tests.polling import wait_until

BUSY = ("busy-1", "busy-2")
WRITE_INTERVAL_S = 0.05  # limits the load, so that the servers get most of the CPU
LOOP_ITERATIONS_PER_RESPONSE = 10  # more than a response needs to get from the socket to its caller


class Writers:
    """Named clients. Each write creates a separate variable, so no later write can hide a lost one.

    The `BUSY` clients write continuously. Any other client connects on first use, and is idle between calls to `write`.
    """

    def __init__(self, addresses: Sequence[str], loop: asyncio.AbstractEventLoop) -> None:
        self._addresses = addresses
        self._loop = loop
        self._clients: dict[str, Client] = {}
        self._numbers = count(1)
        self._counts: Counter[str] = Counter()  # acknowledged writes by client
        self._indexes: dict[str, int] = {}  # the modify index of every acknowledged write, by path
        self._refused: set[str] = set()
        self._lost: set[str] = set()
        self._busy = [asyncio.run_coroutine_threadsafe(self._write_continuously(name), loop) for name in BUSY]

    def acknowledged(self) -> dict[str, int]:
        """Return the paths and modify indexes of the acknowledged writes that must still exist."""
        # A stopped server's last responses may still be in the socket buffers, so let the clients read them first.
        for _ in range(LOOP_ITERATIONS_PER_RESPONSE):
            asyncio.run_coroutine_threadsafe(asyncio.sleep(0), self._loop).result(PATIENCE_S)
        return {path: index for path, index in self._indexes.copy().items() if path not in self._lost}

    def expect_loss(self, paths: Collection[str]) -> None:
        """Record that a procedure loses these writes. Only a restore may bring them back."""
        self._lost.update(paths)

    def expect_restored(self, paths: Collection[str]) -> None:
        self._lost.difference_update(paths)

    def write(self, *names: str) -> None:
        """Have each of these clients write until one write is acknowledged."""
        for name in names:
            wait_until(lambda name=name: self._submit_write(name).result(PATIENCE_S))

    def wait_for_progress(self) -> None:
        """Wait until every busy client has an acknowledgment for a write that it started after this call."""
        targets = {name: self._counts[name] + 2 for name in BUSY}

        def has_progressed() -> bool:
            for writer in self._busy:
                assert not writer.done(), writer.exception()
            return all(self._counts[name] >= target for name, target in targets.items())

        wait_until(has_progressed)

    def verify(self, deployment: Deployment) -> set[str]:
        """Check that every member has every acknowledged write, and none that was lost or refused.

        Returns the paths that every member has applied.
        """
        self.wait_for_progress()
        expected = self.acknowledged()
        forbidden = self._lost | self._refused.copy()
        newest = list(expected)[-1]
        for name in deployment.members:
            stored = _list_paths(deployment, name, "/v1/vars")
            assert not expected.keys() - stored, f"{name} lost acknowledged writes"
            assert not forbidden & stored, f"{name} has writes that were lost or refused"
            # Only a stale read is certain to come from this server's own state.
            wait_until(lambda name=name: expected.keys() <= _list_paths(deployment, name, "/v1/vars?stale"))
            assert not forbidden & _list_paths(deployment, name, "/v1/vars?stale")
            assert deployment.query(name, f"/v1/var/{newest}?stale")["Items"] == {"path": newest}
        note(f"verified {len(expected)} writes on {', '.join(deployment.members)}, with {len(self._lost)} lost")
        return set(expected)

    async def close(self) -> None:
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for writer in self._busy:
            writer.cancel()
        await asyncio.gather(*(client.close() for client in self._clients.values()))
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _submit_write(self, name: str) -> Future[bool]:
        return asyncio.run_coroutine_threadsafe(self._write(name), self._loop)

    async def _write_continuously(self, name: str) -> None:
        while True:
            await self._write(name)
            await asyncio.sleep(WRITE_INTERVAL_S)

    async def _write(self, name: str) -> bool:
        if name not in self._clients:
            self._clients[name] = Client(self._addresses, settings=PATIENT)
        path = f"{name}/{next(self._numbers)}"
        try:
            variable = await self._clients[name].put(path, {"path": path})
        except Refused:
            self._refused.add(path)
            return False
        except Unknown:
            return False
        assert variable.path == path, "the response belongs to another client's write"
        self._indexes[path] = variable.modify_index
        self._counts[name] += 1
        return True


@contextmanager
def writing_to(addresses: Sequence[str]) -> Iterator[Writers]:
    """Run the clients in a separate thread while the block runs."""
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    try:
        writers = Writers(addresses, loop)
        try:
            yield writers
        finally:
            asyncio.run_coroutine_threadsafe(writers.close(), loop).result(PATIENCE_S)
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


def _list_paths(deployment: Deployment, name: str, route: str) -> set[str]:
    return {variable["Path"] for variable in wait_until(lambda: deployment.query(name, route))}
