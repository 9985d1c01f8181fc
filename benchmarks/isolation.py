"""Keeps the benchmarks and the tests away from the user's clusters, proxies, and state directory."""

import atexit
import os
import shutil
import tempfile
from typing import Final

_PRODUCT_PREFIXES: Final = ("RAFTSIM_", "NOMAD_", "CONSUL_", "VAULT_", "BAO_", "ETCD_", "ETCDCTL_")
# With NOTIFY_SOCKET, agents would report to the user's systemd unit.
_OTHER_VARIABLES: Final = frozenset({"NOTIFY_SOCKET", "XDG_STATE_HOME"})
# These configure the tests themselves, or let etcd start on Arm.
_KEPT: Final = frozenset(
    {"RAFTSIM_PREREQUISITES", "RAFTSIM_TEST_DEPTH", "RAFTSIM_FIREFOX", "RAFTSIM_TLA_TOOLS", "ETCD_UNSUPPORTED_ARCH"}
)
# On macOS and Windows, Python uses the system's proxy unless some proxy variable is set. No URL has this one's scheme.
SYSTEM_PROXY_OVERRIDE: Final = "unused_proxy"


def isolate() -> None:
    """Remove the product and proxy variables, and use an empty state directory until this process exits."""
    for name in os.environ.keys() - _KEPT:
        if name.startswith(_PRODUCT_PREFIXES) or name in _OTHER_VARIABLES or is_proxy_variable(name):
            del os.environ[name]
    os.environ[SYSTEM_PROXY_OVERRIDE] = "none"
    home = os.environ["RAFTSIM_HOME"] = tempfile.mkdtemp(prefix="raftsim-home-")
    atexit.register(_remove, home, os.getpid())


def is_proxy_variable(name: str) -> bool:
    return name.lower().endswith("_proxy")


def _remove(directory: str, owner_pid: int) -> None:
    if os.getpid() == owner_pid:  # A forked child inherits the exit handlers.
        shutil.rmtree(directory, ignore_errors=True)
