"""Contacting servers by address, and the errors that an operator sees."""

import asyncio
import logging
import socket
from unittest.mock import ANY, AsyncMock, Mock

import pytest

from raftsim.agent import contacts
from raftsim.agent.contacts import Contacts, contact_all, log_progress
from raftsim.network.dialer import Dialer
from raftsim.network.resolver import Resolver
from raftsim.raft.errors import ProtocolViolation
from tests.polling import eventually

A, B, C = (f"127.0.0.{number}:4647" for number in (1, 2, 3))


@pytest.mark.parametrize(
    ("result", "message"),
    [
        ("", ""),
        ("other cluster", f"{A}: other cluster"),
        (ConnectionRefusedError(), f"failed to join {A}: dial tcp {A}: connect: connection refused"),
        (TimeoutError(), f"failed to join {A}: timed out"),
        (OSError(5, "no route"), f"failed to join {A}: no route"),
        (OSError("closed"), f"failed to join {A}: closed"),
        (ConnectionResetError(), f"failed to join {A}: ConnectionResetError"),
        (ValueError("bad port"), f"failed to join {A}: bad port"),
        (ProtocolViolation("bad frame"), f"failed to join {A}: bad frame"),
    ],
)
async def test_contact_errors(result, message):
    assert await contact_all(AsyncMock(side_effect=[result]), A, {}, Resolver()) == {A: message}


async def test_invalid_address_is_reported():
    errors = await contact_all(AsyncMock(), "127.0.0.1:port", {}, Resolver())
    assert errors["127.0.0.1:port"].startswith("failed to join")


async def test_resolution_error_is_kept_until_the_name_resolves(monkeypatch):
    resolve = AsyncMock(side_effect=[socket.gaierror(-2, "unknown name"), [A, B]])
    monkeypatch.setattr(contacts, "addresses_of", resolve)
    contact, unresolved = AsyncMock(return_value=""), {}
    assert "unknown name" in (await contact_all(contact, "servers", unresolved, Resolver()))["servers"]
    assert unresolved == {"servers": "unknown name"}
    assert await contact_all(contact, "servers", unresolved, Resolver()) == {A: "", B: ""}
    assert unresolved == {}
    resolve.assert_called_with("servers:4647", ANY)


async def test_successor_completes_only_the_pending_requests():
    async def contact(address):
        return "" if address == A else await asyncio.Future()

    first, successor = Contacts(Dialer()), Contacts(Dialer())
    first.contact = contact
    successor.contact = AsyncMock(side_effect=["", "rejected", ""])
    completed, pending = Mock(), Mock()
    first.contact_in_background((A, B, C), pending)
    first.contact_in_background((A,), completed)
    await eventually(lambda: completed.called)
    await first.replace_by(successor)
    await eventually(lambda: pending.called)
    completed.assert_called_once_with({"joined": 1, "errors": []})
    pending.assert_called_once_with({"joined": 2, "errors": [f"{B}: rejected"]})


async def test_progress_is_logged_only_when_it_changes(monkeypatch, caplog):
    monkeypatch.setattr(contacts, "CHECK_INTERVAL_S", 0)
    caplog.set_level(logging.INFO, "raftsim")
    counts = iter([2, 2, 1, 1, 2, None])
    await log_progress(lambda: (count := next(counts)) and f"found {count}")
    assert [message.partition(": ")[2] for message in caplog.messages] == ["found 2", "found 1", "found 2"]
