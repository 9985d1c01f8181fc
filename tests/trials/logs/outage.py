"""What really happened in an outage trial, and what its servers logged. Servers are identified by their index."""

import json
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from tests.trials.isolation import RECORD_FILE
from tests.trials.outages.faults import FAULTS
from tests.trials.outages.record import Record
from tests.trials.truth import Truth

LOG_DIRECTORY = "logs-before-repairs"


@dataclass(frozen=True)
class Outage:
    record: Record
    logs: list[str]  # Each server's whole log, including the cluster's setup.

    @classmethod
    def read(cls, trial_directory: Path) -> Outage:
        record = Record.from_json(json.loads((trial_directory / RECORD_FILE).read_text()))
        paths = [trial_directory / LOG_DIRECTORY / log_name(name) for name in record.cluster.names]
        return cls(record, [path.read_bytes().decode(errors="replace") for path in paths])

    def lines_after_faults(self, server: int) -> list[str]:
        skipped = self.record.log_lines_before_faults[log_name(self.record.cluster.names[server])]
        return self.logs[server].split("\n")[skipped:]

    def aliases(self, server: int) -> list[str]:
        """Return the server's name, IDs, and IP addresses."""
        state = self.record.servers[server]
        return [self.record.cluster.names[server], *state.ids, *state.ips]

    def find_server(self, reference: str) -> int | None:
        """Return the server that a log calls `reference`. Nomad appends the region to a name."""
        host = reference.rpartition("/")[2].partition(":")[0].removesuffix(".global")
        return next((server for server in self.everyone if host in self.aliases(server)), None)

    def find_servers(self, references: Iterable[str]) -> set[int]:
        """Return the servers for those references that identify one."""
        return {server for server in map(self.find_server, references) if server is not None}

    def names(self, servers: set[int]) -> str:
        return ", ".join(self.record.cluster.names[server] for server in sorted(servers))

    def victims_of(self, *faults: str) -> set[int]:
        return {server for fault in faults for server in self.record.victims.get(fault, [])}

    @property
    def everyone(self) -> set[int]:
        return set(range(len(self.record.servers)))

    @property
    def victims(self) -> set[int]:
        return self.victims_of(*FAULTS)

    @property
    def measurements(self) -> tuple[Truth, Truth]:
        return self.record.before, self.record.after

    @property
    def lacks_leader(self) -> bool:
        return any(truth.leader is None and not truth.writable for truth in self.measurements)

    @property
    def not_replicating(self) -> set[int]:
        """Return the servers that missed a write while the cluster had a leader."""
        with_leader = [truth for truth in self.measurements if truth.leader is not None]
        return {server for truth in with_leader for server in self.everyone - set(truth.replicating)}

    @property
    def without_usable_data(self) -> set[int]:
        """Return the servers that lost their data or membership, and didn't recover automatically."""
        faults = [name for name, fault in FAULTS.items() if fault.needs_destructive_repair]
        return self.victims_of(*faults) - set(self.record.after.replicating)


def log_name(server_name: str) -> str:
    return f"{server_name}.log"
