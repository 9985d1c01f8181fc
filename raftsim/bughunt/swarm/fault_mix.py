"""The random mix of faults and settings for one swarm run."""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random
from typing import Final

from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Delay, Exponential, Normal, Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.sim.disk import DiskModel

LOW_UNCOMMITTED_BYTES: Final = 600  # about a dozen writes
_QUEUED_HEARTBEATS: Final = 20  # the longest queue on a limited link, in heartbeat intervals


@dataclass(frozen=True)
class FaultMix:
    """The per-step probability of each fault, and the simulation's settings."""

    crash: float
    cut: float
    pause: float
    change: float
    transfer: float
    burst: float
    wipe: float
    network: NetworkModel
    disk: DiskModel
    settings: Settings
    node_settings: NodeSettings

    @property
    def protected(self) -> bool:
        """Whether the settings prevent a removed server from disrupting the cluster (dissertation 4.2.3)."""
        return self.settings.stickiness and (self.settings.pre_vote or self.settings.check_quorum)

    def with_leases(self, drift: float) -> FaultMix:
        """Return a copy with lease reads enabled, along with the settings that they require."""
        settings = replace(self.settings, lease_reads=True, max_clock_drift=drift, stickiness=True, fast_failover=False)
        return replace(self, settings=settings)

    def with_low_uncommitted_limit(self) -> FaultMix:
        """Return a copy in which a leader that can't commit soon starts rejecting writes."""
        return replace(self, settings=replace(self.settings, max_uncommitted_bytes=LOW_UNCOMMITTED_BYTES))

    def with_sizes(self, apply_batch_entries: int, max_command_bytes: int) -> FaultMix:
        """Return a copy with these limits on the entries applied per turn and on the size of a command."""
        settings = replace(
            self.node_settings, apply_batch_entries=apply_batch_entries, max_command_bytes=max_command_bytes
        )
        return replace(self, node_settings=settings)

    def with_bandwidth(self, bytes_per_heartbeat: int) -> FaultMix:
        """Return a copy in which every link carries at most this many bytes per heartbeat interval."""
        bytes_per_s = bytes_per_heartbeat / self.settings.heartbeat_interval_s
        network = replace(self.network, bytes_per_s=bytes_per_s, queue_bytes=_QUEUED_HEARTBEATS * bytes_per_heartbeat)
        return replace(self, network=network)

    @staticmethod
    def draw(rng: Random) -> FaultMix:
        delays: list[Delay] = [Uniform(0.0005, 0.002), Normal(0.01, 0.005), Exponential(0.005), Exponential(0.05)]
        return FaultMix(
            crash=rng.choice([0, 0.05, 0.15]),
            cut=rng.choice([0, 0.05, 0.1]),
            pause=rng.choice([0, 0.05]),
            change=rng.choice([0, 0.05, 0.2]),
            transfer=rng.choice([0, 0.05]),
            burst=rng.choice([0, 0.03]),
            wipe=rng.choice([0, 0.05]),
            network=NetworkModel(
                rng.choice(delays),
                loss=rng.choice([0, 0.02, 0.2]),
                duplicate=rng.choice([0, 0.1]),
                fifo=rng.random() < 0.2,
            ),
            disk=DiskModel(
                sync_min_s=0.0001,
                sync_max_s=rng.choice([0.0005, 0.02]),
                save_min_s=0.0001,
                save_max_s=rng.choice([0.001, 0.5]),
            ),
            settings=Settings(
                pre_vote=rng.random() < 0.7,
                check_quorum=rng.random() < 0.7,
                stickiness=rng.random() < 0.7,
                fast_failover=rng.random() < 0.7,
                max_append_entries=rng.choice([1, 3, 1024]),
                max_inflight_appends=rng.choice([1, 64]),
            ).scaled(rng.choice([0.2, 0.4, 1])),
            node_settings=NodeSettings(
                snapshot_threshold_entries=rng.choice([2, 10, 30, 1000]),
                trailing_entries=rng.choice([0, 2, 15]),
                snapshot_chunk_bytes=rng.choice([50, 150, 10_000]),
            ),
        )
