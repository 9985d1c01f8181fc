"""This version and 0.5.0 read each other's snapshots of a `Replicated` class."""

import os
import subprocess
import sys

import pytest

from tests.compatibility.releases import REPOSITORY, source_of

pytestmark = pytest.mark.upgrade

FIRST_WITH_REPLICATED = "2bd6d195"
PROGRAM = """
import sys
from dataclasses import asdict, dataclass, field
from pathlib import Path

import raftsim
from raftsim.machine import run_to_completion
from raftsim.replicated import Replicated, command


@dataclass
class Order:
    number: int
    note: str = ""
    parts: list[int] = field(default_factory=list)


@dataclass
class Shop(Replicated):
    is_paused: bool = False
    count: int = 0
    shards: list[int] = field(default_factory=lambda: [0] * 300)
    first: Order | None = None
    large: Order | None = None
    orders: dict[str, Order] = field(default_factory=dict)

    @command
    def pause(self) -> None:
        self.is_paused = True


class Upgraded(Shop):
    state_version = 2

    @classmethod
    def upgrade_state(cls, version, fields):
        assert repr(fields) == repr(asdict(SHOP))
        return fields


SHOP = Shop(
    count=1 << 70, first=Order(1 << 70), large=Order(2, parts=[1] * 300), orders={str(n): Order(n) for n in range(200)}
)
assert Path(raftsim.__file__).is_relative_to(sys.argv[1])
if given := sys.stdin.buffer.read():
    for cls in (Shop, Upgraded):
        machine = cls().__machine__()
        run_to_completion(machine.restore([given]))
        assert repr(asdict(machine.state)) == repr(asdict(SHOP))
sys.stdout.buffer.write(b"".join(SHOP.__machine__().snapshot()))
"""


def test_each_release_restores_and_upgrades_the_others_snapshot(tmp_path):
    def read_and_write(source, snapshot):
        command = [sys.executable, "-c", PROGRAM, str(source)]
        environment = {**os.environ, "PYTHONPATH": str(source)}
        result = subprocess.run(command, input=snapshot, cwd=source, env=environment, capture_output=True, check=False)
        assert result.returncode == 0, result.stderr.decode()
        return result.stdout

    old = source_of(FIRST_WITH_REPLICATED, tmp_path)
    old_snapshot = read_and_write(old, b"")
    new_snapshot = read_and_write(REPOSITORY, old_snapshot)
    assert new_snapshot != old_snapshot
    assert read_and_write(old, new_snapshot) == old_snapshot
