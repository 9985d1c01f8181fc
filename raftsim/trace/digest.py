"""The digest of a run: 32 hexadecimal digits that match between two runs only if all of their events match."""

from hashlib import blake2b
from json.encoder import encode_basestring

from raftsim.trace.event_json import as_json
from raftsim.trace.events import Event


class Digest:
    """An observer that hashes each event as a `[time,node,kind,subject]` line. `hexdigest` returns the result."""

    def __init__(self) -> None:
        self._hash = blake2b(digest_size=16)

    def __call__(self, event: Event) -> None:
        self.add(as_json(event.time), encode_basestring(event.node), event.kind, as_json(event.subject))

    def add(self, time: str, node: str, kind: str, subject: str) -> None:
        """Add an event whose time, node, and subject are already encoded as JSON."""
        self._hash.update(f'[{time},{node},"{kind}",{subject}]\n'.encode(errors="backslashreplace"))

    def hexdigest(self) -> str:
        return self._hash.hexdigest()
