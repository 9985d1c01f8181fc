"""How often each kind of step occurs in one seed's plan. Most seeds omit several kinds entirely."""

from dataclasses import dataclass
from random import Random
from typing import Final

CHANGING_SHARE: Final = 0.25
POWER_LOSS_SHARE: Final = 0.2


@dataclass(frozen=True)
class FaultMix:
    """The probability of each kind of step in one round of the storm."""

    crash: float
    cut: float
    pause: float
    change: float
    transfer: float
    burst: float
    wipe: float
    disk_fault: float
    leader_fault: float
    lock: float
    restore: float
    # The probability that a crashed server returns just before or just as a new leader is elected.
    windows: float
    changing: bool  # whether the run has leases, frequent membership changes, and frequent disk loss
    partial_repair: bool  # whether a minority stays broken after the storm
    loses_power: bool = False  # whether servers go down silently, instead of crashing

    @property
    def outage(self) -> str:
        """The action that takes a server down."""
        return "power_off" if self.loses_power else "crash"

    @staticmethod
    def draw(seed: int) -> FaultMix:
        rng = Random(f"{seed}/fault mix")
        changing = rng.random() < CHANGING_SHARE
        change = 0.2 if changing else rng.choice([0, 0.05, 0.2])
        wipe = 0.05 if changing else rng.choice([0.05, 0])
        return FaultMix(
            crash=rng.choice([0, 0.05, 0.15]),
            cut=rng.choice([0, 0.05, 0.1]),
            pause=rng.choice([0, 0.05]),
            change=change,
            transfer=rng.choice([0, 0.05]),
            burst=rng.choice([0, 0.03]),
            wipe=wipe,
            disk_fault=rng.choice([0, 0.1, 0.3]),
            leader_fault=rng.choice([0, 0.03, 0.1]),
            lock=rng.choice([0, 0, 0.2]),
            restore=rng.choice([0, 0, 0, 0.1]),
            windows=rng.choice([0, 0.5, 1]),
            changing=changing,
            partial_repair=not (change or wipe) and rng.random() < 0.7,
            loses_power=rng.random() < POWER_LOSS_SHARE,
        )

    @staticmethod
    def draw_dense(rng: Random, *, changes: bool) -> FaultMix:
        """Return a mix for a storm of a few rounds, without the steps that discard data."""
        return FaultMix(
            crash=rng.choice([0.05, 0.3]),
            cut=rng.choice([0.05, 0.15]),
            pause=0.05,
            change=rng.choice([0, 0.25]) if changes else 0,
            transfer=rng.choice([0.05, 0.25]),
            burst=0.1,
            wipe=0,
            disk_fault=rng.choice([0.1, 0.5]),
            leader_fault=0.1,
            lock=0,
            restore=0,
            windows=0.7,
            changing=False,
            partial_repair=False,
        )
