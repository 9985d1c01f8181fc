"""A simulated cluster whose leader samples and logs its transfers like an agent."""

from raftsim.agent.transfer_log import TransferLog
from tests.sim.test_flow_control import Lagging


class MeteredCluster(Lagging):
    """The stopped follower lacks 3 MB, which its link carries in 24 s."""

    def __init__(self, *, snapshot):
        super().__init__(100, 30_000, snapshot=snapshot)
        self.world.start_pings()
        self.limit(1)
        self._view = self.world.hosts[self.leader].node.view
        self._log = TransferLog()
        self._sample()

    def _sample(self):
        self._view.sample_transfers()
        self._log.update(self._view.status())
        self.world.after(1, self._sample)

    @property
    def transfers(self):
        return self._view.status()["why"].get("transfers", [])


def transferring(*, snapshot):
    """Return a cluster that is 8 s into a transfer."""
    cluster = MeteredCluster(snapshot=snapshot)
    cluster.world.restart(cluster.follower)
    cluster.world.run(8)
    return cluster
