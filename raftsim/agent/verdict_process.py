"""Gets the cluster's verdict for the status page, from a child process that only runs while that page is open.

A diagnosis queries other servers and may read their disks, so it must not run in a server's event loop.
"""

import asyncio
import json
import os
import subprocess
import threading
import time
from io import FileIO
from math import inf
from pathlib import Path
from typing import Any, Final

from raftsim.agent.config import AgentConfig
from raftsim.base.child_interpreter import launching_worker

_IDLE_S: Final = 10.0
_RETRY_S: Final = 5.0  # Anyone may open the page, so a child that exits isn't replaced sooner.
_READ_BYTES: Final = 1 << 20
_NO_CHILD: Final = {
    "health": "unknown",
    "headline": "Unknown: this server can't run the check. To check the cluster, run 'raftsim why'",
    "next": None,
}


class VerdictProcess:
    """The child writes a line of JSON for each verdict, and exits when its input is closed."""

    def __init__(self) -> None:
        self._child: tuple[subprocess.Popen[bytes], FileIO] | None = None
        self._started_at = -inf
        self._timer: asyncio.TimerHandle | None = None
        self._unread = b""
        self._verdict: dict[str, Any] | None = None

    def latest(self, config: AgentConfig) -> dict[str, Any] | None:
        """Return the newest verdict immediately, or None until there is one."""
        if self._child is None and time.monotonic() - self._started_at >= _RETRY_S:
            self._start(config)
        if self._child is None:  # It exited or didn't start, because an idle child is older than _RETRY_S.
            return _NO_CHILD
        if self._timer is not None:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(_IDLE_S, self.stop)
        data = self._child[1].read(_READ_BYTES)
        if data == b"":
            self.stop()
            return _NO_CHILD
        if data:
            *lines, self._unread = (self._unread + data).split(b"\n")
            self._verdict = json.loads(lines[-1]) if lines else self._verdict
        return self._verdict

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if self._child is not None:
            process, responses = self._child
            process.kill()
            responses.close()
            # A killed process can take long to exit, such as while it's reading a stalled disk.
            threading.Thread(target=process.communicate, name="verdict-exit", daemon=True).start()
        self._child, self._timer, self._unread, self._verdict = None, None, b"", None

    def _start(self, config: AgentConfig) -> None:
        self._started_at = time.monotonic()
        tls = config.tls
        address = f"{'https' if tls.http else 'http'}://{config.http_address}"
        options = {
            "ca_cert": tls.ca_file,
            "client_cert": tls.cert_file,
            "client_key": tls.key_file,
            "tls_server_name": f"server.{config.region}.nomad",
        }
        directory = str(Path(config.live_view_file).parent) if config.live_view_file else ""
        arguments = address, options if tls.http else {}, directory
        try:
            with launching_worker("raftsim.ops.why.status_page_worker:main", *arguments) as launch:
                os.set_blocking(launch.responses.fileno(), False)
                self._child = subprocess.Popen(launch.command, **launch.options), launch.responses
        except OSError:
            self._child = None
