"""Lists the modules in the compiled build, and computes the fingerprint that ties a build to its sources."""

import hashlib
import os
import sys
import sysconfig
from pathlib import Path
from typing import Final

PACKAGE: Final = "raftsim"
SOURCES: Final = Path(__file__).parents[1]

# Glob patterns, relative to the package.
_COMPILED: Final = (
    "raft/*.py",
    "server/*.py",
    "server/faults/*.py",
    "server/storage/durable_end.py",
    "server/storage/files.py",
    "server/storage/frames.py",
    "server/storage/log_records.py",
    "server/storage/segment.py",
    "server/storage/snapshot_file.py",
    "server/storage/snapshots.py",
    "server/storage/wal.py",
    "machine/acl_machine.py",
    "machine/autopilot_config.py",
    "machine/continuity.py",
    "machine/packing.py",
    "machine/replicated_config.py",
    "machine/scheduler_config.py",
    "machine/session_table.py",
    "machine/sessions.py",
    "machine/variable_commands.py",
    "machine/variable_records.py",
    "machine/variable_table.py",
    "machine/variable_validation.py",
    "machine/variables.py",
    "machine/watches.py",
    "sim/*.py",
    "check/*.py",
    "compiled/float_bisect.py",
    "compiled/float_repr.py",
    "check/client_history/claimed_order.py",
    "check/client_history/client_guarantees.py",
    "check/client_history/independent_histories.py",
    "check/client_history/operation.py",
    "check/client_history/simplify.py",
    "check/client_history/state_sweep.py",
    "trace/digest.py",
    "trace/event_json.py",
    "trace/events.py",
    "bughunt/explore/bounds.py",
    "bughunt/explore/cluster_states.py",
    "bughunt/explore/dead_ends.py",
    "bughunt/explore/invariants.py",
    "bughunt/explore/membership_events.py",
    "bughunt/explore/server_transitions.py",
    "bughunt/explore/state_search.py",
    "bughunt/explore/symmetry.py",
    "bughunt/swarm/*.py",
    "storm/*rules.py",
    "storm/change_history.py",
    "storm/cluster_queries.py",
    "storm/confirmations.py",
    "storm/promises/*.py",
    "storm/raft_rules/*.py",
)
# Simulations spend almost no time in these modules, so compiling them would only make the build slower.
_RARELY_USED: Final = {
    "bughunt/swarm/aimed_steps.py",
    "bughunt/swarm/backups.py",
    "bughunt/swarm/blocks.py",
    "bughunt/swarm/change_faults.py",
    "bughunt/swarm/closing_phases.py",
    "bughunt/swarm/disk_strain.py",
    "bughunt/swarm/divergent_logs.py",
    "bughunt/swarm/fault_parameters.py",
    "bughunt/swarm/final_repair.py",
    "bughunt/swarm/lease_expiry.py",
    "bughunt/swarm/lock_clients.py",
    "bughunt/swarm/lulls.py",
    "bughunt/swarm/plan_generator.py",
    "bughunt/swarm/plan_validation.py",
    "bughunt/swarm/slow_network.py",
    "bughunt/swarm/stale_data.py",
    "bughunt/swarm/storm.py",
    "server/change_events.py",
    "server/committed_configurations.py",
    "server/discovery.py",
    "server/faults/fault_json.py",
    "server/graceful_leave.py",
    "server/planned_discovery.py",
    "server/regions.py",
    "server/secret_filter.py",
    "server/transfer_meter.py",
    "server/transfer_text.py",
    "sim/hash_seed_check.py",
    "sim/interceptions.py",
    "sim/joining.py",
    "sim/machine_history.py",
    "sim/reference_machine.py",
    "sim/request_faults.py",
    "sim/server_identities.py",
    "sim/simulated_file_system.py",
    "sim/skipped_snapshots.py",
    "sim/state_audit.py",
}
_NOT_COMPILED: Final = {
    "raft/roles.py": "commands import it before they choose between the compiled build and pure Python",
    "raft/entry_serialization.py": "its match patterns destructure unvalidated data",
    "server/status_types.py": "it only declares types",
    "check/recorded_events.py": "its objects' attributes are loaded from a file",
    "sim/file_primitives.py": "the agent tier's disk can't inherit from a compiled class",
    "sim/disk_faults.py": "its base class isn't compiled",
    "sim/timer_random.py": "a compiled class can't inherit from `Random`",
    "check/violation.py": "a compiled class can't inherit from a built-in exception",
    "storm/raft_rules/rule.py": "a compiled class can't inherit from a built-in exception",
}
# Compiled modules only import from these packages, whose types are baked into the native code.
_NEEDED: Final = (
    "raft",
    "machine",
    "trace",
    "check",
    "server",
    "faults",
    "sim",
    "storm",
    "bughunt/explore",
    "bughunt/plans",
    "bughunt/swarm",
    "compiled",
    "base",
)


def compiled_files() -> list[str]:
    """Return the paths of the compiled modules, relative to the package."""
    paths = {path.relative_to(SOURCES).as_posix() for pattern in _COMPILED for path in SOURCES.glob(pattern)}
    return sorted(path for path in paths - _RARELY_USED - _NOT_COMPILED.keys() if not path.endswith("__init__.py"))


def module_name(path: str) -> str:
    """Return the full name of the module at `path`, which is relative to the package."""
    return f"{PACKAGE}.{path.removesuffix('.py').replace('/', '.')}"


def needed_files() -> list[str]:
    """Return the paths of all source files that a build needs, relative to the package."""
    files = [name for name in os.listdir(SOURCES) if name.endswith(".py")]
    files.append("bughunt/__init__.py")
    for package in _NEEDED:
        for directory, _, names in os.walk(SOURCES / package):  # several times faster than `Path.rglob`
            relative_dir = os.path.relpath(directory, SOURCES)
            files += [f"{relative_dir}/{name}" for name in names if name.endswith(".py")]
    return sorted(files)


def fingerprint() -> str:
    """Return a hash of the sources, the Python version, and the platform. A build is only used if its hash matches."""
    digest = hashlib.sha256(f"{sys.implementation.cache_tag} {sysconfig.get_platform()}".encode())
    for path in needed_files():
        with open(f"{SOURCES}/{path}", "rb") as file:
            content = file.read()
        digest.update(f"{path} {len(content)}\n".encode())
        digest.update(content)
    return digest.hexdigest()[:16]
