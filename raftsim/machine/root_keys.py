"""Nomad's root keyring, without key material. Variables aren't encrypted at rest, so only the key metadata is stored.

The keyring is a single stored object (see acl_roles.py). Its first two fields describe the active key, which is all
that earlier releases read or write. `Keys` lists every key.

Nomad records which key encrypted each variable, and won't delete a key that's in use. raftsim instead records when each
key was active and compares that period with the variables' modify times. Unlike indexes, those survive a restore.
"""

import json
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from typing import Final

from raftsim.machine.acl_records import PolicyData
from raftsim.machine.acl_roles import policy_name, put_object_command

MAX_ROOT_KEYS: Final = 128
ACTIVE: Final = "active"
INACTIVE: Final = "inactive"
PREPUBLISHED: Final = "prepublished"

_KIND: Final = "RootKey"
_OBJECT_ID: Final = "ce01e85f-79f2-5313-ac16-3c0949fd753a"  # `object_id("RootKey")` in http/endpoints/acl_common.py
POLICY_NAME: Final = policy_name(_OBJECT_ID)
QUERY: Final = ("acl-policy", POLICY_NAME)
_THIS_ENTRY: Final = 0  # stands for the index of the entry that stores the keyring, which isn't known in advance


@dataclass(frozen=True, slots=True)
class RootKey:
    """A key's metadata. Times are Unix nanoseconds.

    In Nomad, the key would have encrypted the variables that were last written from `used_from_ns` up to
    `used_until_ns`. The active key's period has no end.
    """

    id: str
    state: str
    create_ns: int
    publish_ns: int = 0
    used_from_ns: int = 0
    used_until_ns: int = 0
    create_index: int = _THIS_ENTRY
    modify_index: int = _THIS_ENTRY


@dataclass(frozen=True, slots=True)
class Keyring:
    """The root keys, oldest first. Exactly one is active."""

    keys: tuple[RootKey, ...]

    @staticmethod
    def initial(id: str) -> Keyring:
        """Return the keyring of a cluster that has never rotated its key. It needs no log entry."""
        return Keyring((RootKey(id, ACTIVE, create_ns=0, create_index=1, modify_index=1),))

    @staticmethod
    def stored(policy: PolicyData) -> Keyring:
        """Read the keyring from the view of the policy that stores it."""
        content = json.loads(policy["text"])
        rows = content.get("Keys") or [{"id": content[_KIND], "state": ACTIVE, "create_ns": content["CreateTime"]}]
        return Keyring(tuple(_with_indexes(RootKey(**row), policy["modify_index"]) for row in rows))

    def command(self) -> bytes:
        """Build a command that stores this keyring."""
        [active] = [key for key in self.keys if key.state == ACTIVE]
        content = {_KIND: active.id, "CreateTime": active.create_ns, "Keys": [asdict(key) for key in self.keys]}
        return put_object_command(_OBJECT_ID, "", content)

    def get(self, id: str) -> RootKey | None:
        return next((key for key in self.keys if key.id == id), None)

    def with_key(self, key: RootKey) -> Keyring:
        return Keyring((*self.keys, key))

    def without(self, id: str) -> Keyring:
        return Keyring(tuple(key for key in self.keys if key.id != id))

    def activated(self, id: str, now_ns: int) -> Keyring:
        """Return the keyring with `id` as its active key."""

        def updated(key: RootKey) -> RootKey:
            if key.id == id:
                return replace(key, state=ACTIVE, used_from_ns=now_ns, modify_index=_THIS_ENTRY)
            if key.state == ACTIVE:
                return replace(key, state=INACTIVE, used_until_ns=now_ns, modify_index=_THIS_ENTRY)
            return key

        return Keyring(tuple(updated(key) for key in self.keys))

    def rekeyed(self) -> Keyring:
        """Return the keyring after a full rotation, which moves every variable to the active key."""
        return Keyring(tuple(replace(key, used_from_ns=0, used_until_ns=0) for key in self.keys))

    def next_due(self, now_ns: int) -> RootKey | None:
        """Return the prepublished key with the earliest publish time, if that time has come."""
        due = [key for key in self.keys if key.state == PREPUBLISHED and key.publish_ns <= now_ns]
        return min(due, key=lambda key: key.publish_ns, default=None)


def is_in_use(key: RootKey, write_times_ns: Sequence[int]) -> bool:
    """Return whether a key that isn't active would still be needed for variables last written at these sorted times."""
    return bisect_left(write_times_ns, key.used_from_ns) < bisect_left(write_times_ns, key.used_until_ns)


def _with_indexes(key: RootKey, stored_index: int) -> RootKey:
    # After a restore into a younger cluster, the saved indexes can be ahead of the log.
    create_index = min(key.create_index or stored_index, stored_index)
    modify_index = min(key.modify_index or stored_index, stored_index)
    return replace(key, create_index=create_index, modify_index=modify_index)
