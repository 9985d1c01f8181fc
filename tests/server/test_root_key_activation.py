"""Tests of the leader's activation of prepublished root keys."""

from collections.abc import Callable

import pytest

from raftsim.machine import root_keys
from raftsim.machine.acl_commands import put_policy_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.root_keys import ACTIVE, PREPUBLISHED, Keyring, RootKey
from raftsim.machine.standard import standard_machine
from raftsim.server.requests import OK, Command, Outcome, Request
from raftsim.server.root_key_activation import RootKeyActivation


class Leader:
    """A keyring with keys that are prepublished for the given times in seconds, and the commands submitted for it."""

    def __init__(self, **publish_s: int) -> None:
        self.acl = WithAcl(standard_machine())
        self.index = 1
        self.now = 0.0
        self.submitted: list[tuple[bytes, Callable[[Outcome], None]]] = []
        self.activation = RootKeyActivation(self.acl, self, self.submit)  # type: ignore[arg-type]
        keyring = Keyring.initial("initial")
        for id, seconds in publish_s.items():
            keyring = keyring.with_key(RootKey(id, PREPUBLISHED, 0, seconds * 10**9))
        self.apply(keyring.command())

    def wall_ns(self) -> int:
        return round(self.now * 1e9)

    def submit(self, request: Request, done: Callable[[Outcome], None]) -> None:
        assert isinstance(request, Command)
        self.submitted.append((request.data, done))

    def tick(self, now: float) -> None:
        self.now = now
        self.activation.tick(now)

    def apply(self, data: bytes) -> None:
        self.index += 1
        self.acl.apply(self.index, data)

    def commit(self) -> str:
        """Apply the submitted commands, and return the active key's ID."""
        while self.submitted:
            data, done = self.submitted.pop(0)
            self.apply(data)
            done(Outcome(OK))
        keyring = Keyring.stored(self.acl.query(root_keys.QUERY)["policy"])
        return next(key.id for key in keyring.keys if key.state == ACTIVE)


@pytest.mark.parametrize("start", [0, 100])
def test_due_keys_are_activated_in_order_at_one_per_second(start: int) -> None:
    leader = Leader(third=start + 5, first=start, second=start)
    for elapsed, active in ((0, "first"), (0.9, "first"), (1, "second"), (3, "second"), (5, "third"), (9, "third")):
        leader.tick(start + elapsed)
        assert leader.commit() == active, elapsed


def test_activation_does_not_overwrite_a_concurrent_rotation() -> None:
    leader = Leader(due=1)
    leader.tick(2)
    assert leader.submitted
    leader.apply(Keyring.initial("rotated").command())
    assert leader.commit() == "rotated"


@pytest.mark.parametrize(
    "text", ["prepublished", '{"prepublished": 1}', '{"Keys": ["prepublished"]}', '["prepublished"]']
)
def test_malformed_keyring_is_ignored(text: str) -> None:
    leader = Leader(due=1)
    leader.apply(put_policy_command(root_keys.POLICY_NAME, "", text, read_rules("")))
    leader.tick(2)
    assert leader.submitted == []
