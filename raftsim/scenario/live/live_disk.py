"""The fault primitives of a live server's disk."""

import time

from raftsim.faults.fault import EffectCount
from raftsim.faults.kinds.disks import Disk
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.log_corruption import corrupt_log
from raftsim.scenario.live.fault_state import FOREVER_S, LiveFaultState
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.fault_json import plain_delay
from raftsim.server.faults.file_faults import MUTATING
from raftsim.sim.disk import DiskModel


class LiveDisk(Disk):
    """The disk of `node`. `model` is the scenario's `disks` section, if it has one."""

    def __init__(self, node: ClusterNode, state: LiveFaultState, model: DiskModel | None) -> None:
        self._node = node
        self._name = node.plan.name
        self._state = state
        self._model = model
        self._settings = state.desired[self._name].disk

    def stall(self, for_s: float) -> EffectCount:
        until = time.monotonic() + min(for_s, FOREVER_S)
        return self._change("stall", stalled_until=max(until, self._settings.get("stalled_until", 0)))

    def slow(self, factor: float) -> EffectCount:
        if factor != 1:
            return self._change("slow", sync=_sync_delay(self._model or DiskModel(), factor), slow=factor)
        self._settings.pop("slow", None)
        self._settings.pop("sync", None)
        return self._change("slow", **self._baseline())

    def fail(self, operation: str) -> EffectCount:
        return self._change("fail", failing={**self._settings.get("failing", {}), operation: "EIO"})

    def read_only(self) -> EffectCount:
        return self._change("read_only", failing=dict.fromkeys(MUTATING, "EROFS"))

    def fill(self, room: int) -> EffectCount:
        return self._change("fill", room=room)

    def rot_log(self, offset: int) -> EffectCount:
        has_exited = self._watch_exits()  # the next start fails on the corrupt log
        corrupt_log(self._node, offset)
        return has_exited

    def repair(self) -> None:
        self.reset()
        self._state.push([self._name], "disk")

    def reset(self) -> None:
        """Go back to the scenario's settings, without telling the server."""
        self._settings.clear()
        self._settings.update(self._baseline())

    def _change(self, counter: str, **settings: object) -> EffectCount:
        """Send new settings to the server, which counts their effects under the name `counter`."""
        has_exited = self._watch_exits()
        key = ("disk", self._name, counter)
        before = self._state.counts()[key]
        self._settings.update(settings)
        self._state.push([self._name], "disk")
        # Most of these faults make the server exit, possibly before it can report them.
        return lambda: self._state.counts()[key] > before or has_exited()

    def _watch_exits(self) -> EffectCount:
        before = self._state.unexpected_exits(self._name)
        return lambda: self._state.unexpected_exits(self._name) > before

    def _baseline(self) -> dict[str, object]:
        if (model := self._model) is None:
            return {}
        return {"sync": _sync_delay(model, 1), "save": plain_delay(Uniform(model.save_min_s, model.save_max_s))}


def _sync_delay(model: DiskModel, factor: float) -> object:
    return plain_delay(Uniform(model.sync_min_s * factor, model.sync_max_s * factor))
