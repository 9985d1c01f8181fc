"""Probes for optional features of the machine, so that tests can skip with a reason when one is missing."""

import socket
import subprocess
from collections.abc import Sequence

import pytest


def require_ipv6() -> None:
    """Skip the test unless it can listen on the IPv6 loopback address.

    `socket.has_ipv6` only describes how Python was built. Containers often have IPv6 support but no `::1`.
    """
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError as error:
        pytest.skip(f"IPv6 is unavailable: {error}")


def require_command(command: Sequence[str]) -> None:
    """Skip the test unless `command` succeeds. An installed program may still lack the permissions it needs."""
    try:
        result = subprocess.run(command, capture_output=True, text=True, check=False)
    except OSError as error:
        pytest.skip(f"can't run {command[0]}: {error.strerror}")
    if result.returncode != 0:
        pytest.skip(f"{command[0]} doesn't work here: {result.stderr.strip()}")
