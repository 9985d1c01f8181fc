"""Tests of redacted archives: they have no secrets, everything else, and can be restored."""

from collections.abc import Callable, Iterator
from itertools import count

import pytest

from raftsim.machine.acl_commands import bootstrap_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.autopilot_config import AutopilotConfig, WithAutopilot, set_command
from raftsim.machine.base import run_to_completion
from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import acquire_command, put_command
from raftsim.server.storage.archive_redaction import REDACTED, redacted

ACCESSOR, SECRET, LOCK = (f"{digit * 8}-0000-0000-0000-000000000000" for digit in "123")


def machine() -> WithAcl:
    return WithAcl(WithAutopilot(standard_machine()))


def whole() -> Iterator[bytes]:
    made = machine()
    made.apply(2, bootstrap_command(0, ACCESSOR, SECRET, 5))
    made.apply(3, set_command(AutopilotConfig(min_quorum=3), None))
    made.apply(4, register_command(5))
    made.apply(5, session_command(4, 1, put_command("default", "a", {"user": "alice", "key": "s3cr3t"}, None, 6)))
    made.apply(6, acquire_command("default", "b", {"key": "s3cr3t"}, 7, LOCK, 10**10, 10**10))
    return made.snapshot()


@pytest.fixture
def new_secret() -> Callable[[], str]:
    numbers = count()
    return lambda: f"00000000-new-{next(numbers)}"


def test_redaction_removes_only_secrets(new_secret: Callable[[], str]) -> None:
    before = b"".join(whole())
    after = b"".join(redacted(iter([before]), new_secret))
    for secret in (SECRET, LOCK, "alice", "s3cr3t"):
        assert secret.encode() in before
        assert secret.encode() not in after
    restored = machine()
    run_to_completion(restored.restore(iter([after])))
    variable = restored.query(("get", "default", "a"))["variable"]
    assert (variable["Items"], variable["ModifyIndex"]) == ({"key": REDACTED, "user": REDACTED}, 5)
    assert restored.query(("get", "default", "b"))["variable"]["Lock"]["ID"].startswith("4edac7ed-new-")
    assert restored.query(("autopilot",))["min_quorum"] == 3


def test_foreign_state_is_rejected(new_secret: Callable[[], str]) -> None:
    with pytest.raises(ValueError, match="not a raftsim state"):
        b"".join(redacted(iter([b"another program's"]), new_secret))
