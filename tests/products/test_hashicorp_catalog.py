"""The catalogs of Nomad, Consul, Vault, and OpenBao recognize their causes and raise no alarm on healthy clusters."""

from pathlib import Path

import pytest

from raftsim.ops.logs.catalog import Role
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.logs.matches import Match
from raftsim.ops.logs.read_logs import read_logs
from raftsim.ops.why.findings import Confidence
from tests.ops.logs.logs import causes as diagnosed_causes
from tests.ops.logs.logs import recorded, written

_ROWS = Path(__file__).with_name("hashicorp_catalog_lines.txt").read_text().splitlines()
CASES = [tuple(row.split(" ", 2)) for row in _ROWS if row and not row.startswith("#")]


def matches(directory: Path, product: str, *lines: str) -> list[Match]:
    """Match lines from one server. A line that starts with a level gets a timestamp."""
    stamped = [f"2025-03-01T10:00:{k:02}.000Z {line}" if line[0] == "[" else line for k, line in enumerate(lines)]
    path = directory / "n1.log"
    path.write_text("\n".join(stamped).replace("\\n", "\n") + "\n")
    return list(read_logs([str(path)], product=product).matches)


def causes(found: list[Match]) -> set[str]:
    return {match.message.cause for match in found if match.message and match.message.role is Role.CAUSE}


@pytest.mark.parametrize(("product", "cause", "line"), CASES, ids=[cause for _, cause, _ in CASES])
def test_line_establishes_its_cause(tmp_path: Path, product: str, cause: str, line: str) -> None:
    assert causes(matches(tmp_path, product, line)) == {cause}


@pytest.mark.parametrize("product", ["nomad", "consul", "vault", "openbao"])
def test_every_cause_has_an_example(product: str) -> None:
    used = {message.cause for message in catalog_for(product).messages if message.cause}
    generic = {"out-of-memory", "fatal"}
    assert used - generic <= {cause for _, cause, _ in CASES}


def test_openbao_uses_vault_catalog(tmp_path: Path) -> None:
    assert causes(matches(tmp_path, "openbao", "Cluster address must be set when using raft storage")) == {
        "cluster-address-missing"
    }


@pytest.mark.parametrize(
    "error",
    [
        "failed to load any existing snapshots",
        "open /opt/nomad/server/raft/raft.db: permission denied",
        "version mismatch",
        "timeout",
    ],
)
def test_failed_start_does_not_prove_corruption(tmp_path: Path, error: str) -> None:
    (match,) = matches(
        tmp_path, "nomad", f"==> Error starting agent: server setup failed: Failed to start Raft: {error}"
    )
    assert match.message
    assert match.message.confidence is not Confidence.PROVEN


def test_failed_start_is_not_mistaken_for_a_shutdown(tmp_path: Path) -> None:
    error = "server setup failed: Failed to start RPC layer: listen tcp 127.0.0.1:4647: bind: address already in use"
    lines = [
        f"==> Error starting agent: {error}",
        "2025-03-01T10:00:00.502Z [INFO]  nomad: shutting down server",
        f'2025-03-01T10:00:00.509Z [ERROR] agent: error starting agent: error="{error}"',
    ]
    assert diagnosed_causes(tmp_path, {"n1": lines})[0] == "port-in-use"


def test_seal_error_ends_when_the_server_unseals(tmp_path: Path) -> None:
    failure = '[WARN]  failed to unseal core: error="stored unseal keys are supported, but none were found"'
    assert not matches(tmp_path, "vault", failure)[0].has_ended
    assert matches(tmp_path, "vault", failure, "[INFO]  core: vault is unsealed")[0].has_ended


@pytest.mark.parametrize("name", ["nomad-first-start", "nomad-transfer"])
def test_healthy_cluster_logs_only_noise(tmp_path: Path, name: str) -> None:
    found = read_logs(written(tmp_path, recorded(name))).matches
    assert {match.message and match.message.role for match in found} <= {Role.NOISE}


@pytest.mark.parametrize(
    "name", ["vault-first-start", "vault-leader-stopped", "nomad-leader-stopped", "consul-leader-killed"]
)
def test_starts_and_failovers_leave_no_ongoing_cause(tmp_path: Path, name: str) -> None:
    found = read_logs(written(tmp_path, recorded(name))).matches
    assert not causes([match for match in found if not match.has_ended])
