"""Messages to the service manager."""

import socket
import time
from unittest.mock import MagicMock

from raftsim.agent.systemd_notify import READY, notify, reloading


def test_reload_timestamp_is_in_microseconds(monkeypatch):
    monkeypatch.setattr(time, "monotonic_ns", lambda: 1_234_567_890)
    assert reloading() == "RELOADING=1\nMONOTONIC_USEC=1234567"


def test_busy_service_manager_does_not_block_the_agent(monkeypatch, caplog):
    monkeypatch.setenv("NOTIFY_SOCKET", "manager")
    monkeypatch.setattr(socket, "socket", MagicMock())
    sender = socket.socket().__enter__()
    sender.sendto.side_effect = BlockingIOError(11, "queue full")
    notify(READY)
    sender.settimeout.assert_called_once_with(0)
    [warning] = caplog.messages
    assert " READY " in warning
    assert warning.endswith(": queue full")
