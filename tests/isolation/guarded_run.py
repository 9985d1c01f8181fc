"""Runs a command next to a demo and some decoys, and reports what it disturbed or left behind."""

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.network.addresses import GOSSIP_PORT, HTTP_PORT, RPC_PORT
from tests.agent.processes import PATIENCE_S, get
from tests.isolation.decoy import Decoy
from tests.polling import wait_until

_DEMO_PORTS = [port + offset for offset in (0, 10, 20) for port in (HTTP_PORT, RPC_PORT)]
DEFAULT_PORTS = (*_DEMO_PORTS, GOSSIP_PORT, 8500, 8200, 2379)  # The last three are Consul's, Vault's, and etcd's.
MAX_LEFTOVER_BYTES = 10_000_000
_DEMO_LOG = "demo.log"


def run_guarded(command: Sequence[str], ports: Iterable[int]) -> tuple[int, list[str]]:
    """Return the command's exit code and violations. If the command fails, its temporary files are kept."""
    with ExitStack() as stack:
        decoys = [stack.enter_context(Decoy())]
        for port in ports:
            try:
                decoys.append(stack.enter_context(Decoy(port)))
            except OSError as error:
                sys.stderr.write(f"Warning: can't watch port {port}: {error.strerror}\n")
        home = stack.enter_context(tempfile.TemporaryDirectory(prefix="raftsim-user-"))
        state = Path(home, ".local", "state", "raftsim")
        directories = {"HOME": home, "XDG_STATE_HOME": str(state.parent), "RAFTSIM_HOME": str(state)}
        environment = os.environ | decoys[0].environment() | directories
        demo = stack.enter_context(_running_demo(state, environment))

        before = _fingerprint(Path(home), demo)
        exit_code, violations = _run_with_temp_dir(command, environment)
        after = _fingerprint(Path(home), demo)
        violations += [f"{name} changed" for name in sorted(before | after) if before.get(name) != after.get(name)]
    return exit_code, violations + [contact for decoy in decoys for contact in decoy.contacts]


@contextmanager
def _running_demo(state: Path, environment: Mapping[str, str]) -> Iterator[LocalCluster]:
    command = [sys.executable, "-m", "raftsim", "demo", "-http-port=0", "-rpc-port=0"]
    log = Path(environment["HOME"], _DEMO_LOG)
    with (
        log.open("w") as output,
        subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output) as demo,
    ):
        try:
            wait_until(lambda: demo.poll() is not None or "Ctrl-C to stop" in log.read_text())
            assert demo.poll() is None, log.read_text()
            (directory,) = state.glob("clusters/*")
            yield LocalCluster.open(directory)
        finally:
            demo.terminate()
            demo.wait(PATIENCE_S)


def _fingerprint(home: Path, demo: LocalCluster) -> dict[str, object]:
    """Describe the demo and the home directory, except for the files that the demo itself writes."""
    paths = [path for path in home.rglob("*") if not path.is_relative_to(demo.directory) and path.name != _DEMO_LOG]
    modified = {str(path): path.lstat().st_mtime_ns for path in paths}
    processes = {f"the process of the demo's {node.name}": (node.pid, node.process) for node in demo.status()}
    faults = {str(path): path.read_text() for path in demo.directory.glob("*/faults.json")}
    return modified | processes | faults | _replicated_state(demo)


def _replicated_state(demo: LocalCluster) -> dict[str, object]:
    """Read the demo's data. Its commit index wouldn't do, because a busy machine can cause an election."""
    leader = demo.await_leader(timeout_s=PATIENCE_S)
    assert leader is not None, "can't check the demo's data, because it has no leader"
    paths = ("/v1/vars", "/v1/namespaces", "/v1/status/peers", "/v1/operator/autopilot/configuration")
    responses = {f"the demo's {path}": get(leader.http_address, path) for path in paths}
    assert all(status == 200 for status, _ in responses.values()), responses
    return responses


def _run_with_temp_dir(command: Sequence[str], environment: Mapping[str, str]) -> tuple[int, list[str]]:
    # The path must be short enough for Unix sockets, and some tests run servers as other users.
    directory = Path(tempfile.mkdtemp(dir="/tmp"))
    directory.chmod(0o1777)
    exit_code = subprocess.call(command, env={**environment, "TMPDIR": str(directory)})
    if exit_code != 0 and any(directory.iterdir()):
        sys.stderr.write(f"Kept the command's temporary files in {directory}\n")
        return exit_code, []
    size = sum(path.lstat().st_size for path in directory.rglob("*"))
    names = ", ".join(sorted(path.name for path in directory.iterdir()))
    shutil.rmtree(directory, ignore_errors=True)
    if size > MAX_LEFTOVER_BYTES:
        return exit_code, [f"{size:,} bytes were left in the temporary directory: {names}"]
    return exit_code, []
