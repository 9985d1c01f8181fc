"""Map the server IDs in messages and configurations to server names."""

from collections.abc import Iterable, Iterator, Mapping

from raftsim.trace.events import DELIVER, SEND
from raftsim.trace.file import TraceReader
from raftsim.trace.record import Record


class Names:
    """A lookup from server ID to name.

    It starts with the initial servers, and `learn` adds the others from the messages that they send and receive. `ids`
    maps names to IDs, in order of first appearance.
    """

    def __init__(self, servers: Mapping[str, str]) -> None:
        self.ids = dict(servers)
        self._names = {id: name for name, id in servers.items()}

    @classmethod
    def of(cls, path: str) -> Names:
        """Read the entire trace at `path` and return the names of all its servers. Raises BadTrace."""
        with TraceReader(path) as trace:
            names = cls(trace.header.servers)
            for record in trace:
                names.learn(record)
        return names

    def learning(self, records: Iterable[Record]) -> Iterator[Record]:
        """Yield the records unchanged, learning any new server from each record before yielding it."""
        for record in records:
            if record.node not in self.ids:
                self.learn(record)
            yield record

    def learn(self, record: Record) -> None:
        if record.kind in (SEND, DELIVER) and record.node not in self.ids:
            id = record.fields["src" if record.kind == SEND else "dst"]
            self.ids[record.node] = id
            self._names[id] = record.node

    def __call__(self, id: str) -> str:
        return self._names.get(id, id)

    def all(self, ids: Iterable[str]) -> str:
        return ", ".join(map(self, ids)) or "none"
