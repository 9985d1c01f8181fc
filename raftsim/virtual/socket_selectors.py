"""Reports which simulated sockets are ready, for event loops and for `select`, `poll`, and `selectors`."""

from collections.abc import Callable, Iterable
from selectors import EVENT_READ, EVENT_WRITE, SelectorKey, SelectSelector
from typing import Any
from weakref import WeakValueDictionary

from raftsim.base.system import POLLERR, POLLIN, POLLOUT
from raftsim.virtual.isolation import is_simulated, refusal
from raftsim.virtual.sockets import TcpSocket
from raftsim.virtual.threads import wait

Ready = list[tuple[SelectorKey, int]]


class Selector(SelectSelector):
    """A selector for simulated sockets. `sockets` maps each file descriptor to its socket."""

    def __init__(self, sockets: WeakValueDictionary[int, TcpSocket]) -> None:
        super().__init__()
        self._sockets = sockets
        self._changed: dict[int, None] = {}  # ordered set of file descriptors that may be ready
        self._watched: dict[int, tuple[SelectorKey, TcpSocket]] = {}  # much faster than `get_map` and weak references

    def register(self, fileobj: Any, events: int, data: Any = None) -> SelectorKey:
        key = super().register(fileobj, events, data)
        sock = self._sockets.get(key.fd)
        if sock is not None:
            self._watched[key.fd] = key, sock
            sock.watchers.append(self.notice)
            self.notice(key.fd)
        elif is_simulated():
            self.unregister(fileobj)
            raise refusal(f"waiting on the file {fileobj}", "only TCP sockets are simulated, not pipes or socket pairs")
        return key

    def modify(self, fileobj: Any, events: int, data: Any = None) -> SelectorKey:
        key = super().modify(fileobj, events, data)
        if key.fd in self._watched:
            _, sock = self._watched[key.fd]
            self._watched[key.fd] = key, sock
        return key

    def unregister(self, fileobj: Any) -> SelectorKey:
        key = super().unregister(fileobj)
        self._watched.pop(key.fd, None)
        if (sock := self._sockets.get(key.fd)) is not None and self.notice in sock.watchers:
            sock.watchers.remove(self.notice)
        return key

    def notice(self, file: int) -> None:
        """Mark a socket as possibly ready."""
        self._changed[file] = None

    def ready(self) -> Ready:
        """Return the sockets that are currently ready, with their events."""
        ready_keys: Ready = []
        if not self._changed:
            return ready_keys
        for file in list(self._changed):
            watched = self._watched.get(file)
            if watched is not None and (events := _ready_events(*watched)):
                ready_keys.append((watched[0], events))
            else:
                del self._changed[file]
        return ready_keys

    def select(self, timeout: float | None = None) -> Ready:
        wait(lambda: bool(self.ready()), timeout)
        return self.ready()


def _ready_events(key: SelectorKey, sock: TcpSocket) -> int:
    events = 0
    if key.events & EVENT_READ and sock.is_readable:
        events |= EVENT_READ
    if key.events & EVENT_WRITE and sock.is_writable:
        events |= EVENT_WRITE
    return events if events and sock.fileno() == key.fd else 0  # A closed socket has given up its descriptor.


def _event_mask(*, read: bool, write: bool) -> int:
    return (EVENT_READ if read else 0) | (EVENT_WRITE if write else 0)


class Poll:
    """The simulated replacement for `select.poll()`."""

    def __init__(self, sockets: WeakValueDictionary[int, TcpSocket]) -> None:
        self._sockets = sockets
        self._selector = Selector(sockets)
        self.unregister = self._selector.unregister

    def register(self, file: Any, mask: int = POLLIN | POLLOUT) -> None:
        events = _event_mask(read=bool(mask & POLLIN), write=bool(mask & POLLOUT))
        if file in self._selector.get_map():
            self.unregister(file)
        self._selector.register(file, events)

    modify = register

    def poll(self, milliseconds: float | None = None) -> list[tuple[int, int]]:
        timeout = None if milliseconds is None or milliseconds < 0 else milliseconds / 1000
        return [(key.fd, self._mask(key.fd, events)) for key, events in self._selector.select(timeout)]

    def _mask(self, file: int, events: int) -> int:
        mask = POLLERR if self._sockets[file].has_error else 0
        if events & EVENT_READ:
            mask |= POLLIN
        if events & EVENT_WRITE:
            mask |= POLLOUT
        return mask


def make_select(sockets: WeakValueDictionary[int, TcpSocket]) -> Callable[..., tuple[list[Any], list[Any], list[Any]]]:
    """Return a replacement for `select.select` that works on these sockets."""

    def function(
        readers: Iterable[Any], writers: Iterable[Any], _: Iterable[Any], timeout: float | None = None
    ) -> tuple[list[Any], list[Any], list[Any]]:
        with Selector(sockets) as selector:
            interests: dict[Any, int] = dict.fromkeys(readers, EVENT_READ)
            for file in writers:
                interests[file] = interests.get(file, 0) | EVENT_WRITE
            for file, events in interests.items():
                selector.register(file, events)
            ready = selector.select(timeout)
            return (
                [key.fileobj for key, events in ready if events & EVENT_READ],
                [key.fileobj for key, events in ready if events & EVENT_WRITE],
                [],
            )

    return function
