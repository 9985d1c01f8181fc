"""A disk fault that waits for a kind of file. Faults at random times almost never hit files that are rarely written."""

import errno
from dataclasses import dataclass
from typing import Final

from raftsim.bughunt.agent_swarm.deployment import Deployment
from raftsim.server.storage.layout import SNAPSHOTS, WAL
from raftsim.sim.simulated_files import os_error

POWER: Final = "power"
ERRORS: Final = {"EIO": errno.EIO, "ENOSPC": errno.ENOSPC}
OTHER_FILES: Final = "other"


@dataclass(eq=False)
class FileTrap:
    """Lets `skip` operations on the files in the directory `files` succeed, and interrupts the next."""

    deployment: Deployment
    name: str
    files: str
    skip: int
    failure: str

    def __call__(self, path: str, count: int) -> None:
        kind = next((part for part in path.split("/") if part in (WAL, SNAPSHOTS)), OTHER_FILES)
        if kind != self.files:
            return
        self.skip -= 1
        if self.skip != -1:
            return
        world = self.deployment.world
        if self.failure == POWER:
            world.disk(self.name).cut_power(count // 2)
            return
        error = os_error(ERRORS[self.failure], path)
        world.recorder.record_fault("disk", self.name, "fail", path, self.failure)
        self.deployment.disk_errors[self.name].add(str(error.strerror))
        raise error
