"""Activation of prepublished root keys. The leader's clock decides when a key's publish time has come."""

from typing import Final

from raftsim.machine import root_keys
from raftsim.machine.acl_commands import if_unchanged_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.root_keys import Keyring
from raftsim.server.ports import Clock
from raftsim.server.requests import Command, Submit

SCAN_INTERVAL_S: Final = 1.0


class RootKeyActivation:
    """Activates at most one prepublished key per scan, in order of publish time."""

    def __init__(self, acl: WithAcl, clock: Clock, submit: Submit) -> None:
        self._acl = acl
        self._clock = clock
        self._submit = submit
        self._next_scan = 0.0

    def tick(self, now: float) -> None:
        """Scan the keyring if a scan is due. Call this in every turn while the server is a ready leader."""
        if now < self._next_scan:
            return
        self._next_scan = now + SCAN_INTERVAL_S
        policy = self._acl.query(root_keys.QUERY)["policy"]
        if policy is None or root_keys.PREPUBLISHED not in policy["text"]:
            return
        try:
            command = _activation(Keyring.stored(policy), self._clock.wall_ns())
        except ValueError, LookupError, TypeError, AttributeError:
            return  # An RPC client can store any text under the keyring's name, and that must not stop the leader.
        if command is not None:
            conditional = if_unchanged_command(self._acl.query(("acl-policies",))["index"], command)
            self._submit(Command(conditional), lambda _: None)


def _activation(keyring: Keyring, now_ns: int) -> bytes | None:
    key = keyring.next_due(now_ns)
    return None if key is None else keyring.activated(key.id, now_ns).command()
