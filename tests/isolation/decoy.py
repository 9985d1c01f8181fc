"""A listener that stands in for the user's clusters and proxy, which nothing may contact."""

import selectors
import socket
import threading
from contextlib import suppress
from typing import Self

from raftsim.products.registry import ADDRESS_VARIABLES

_ADDRESS_VARIABLES = (*ADDRESS_VARIABLES, "VAULT_AGENT_ADDR")
_PROXY_VARIABLES = ("http_proxy", "https_proxy", "all_proxy", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY")
_TOKEN_VARIABLES = ("NOMAD_TOKEN", "CONSUL_HTTP_TOKEN", "VAULT_TOKEN", "BAO_TOKEN")
_MAX_CONTACTS = 1000
_POLL_S = 0.1
_READ_TIMEOUT_S = 1.0


class Decoy:
    """Records every connection and closes it. `contacts` is complete once the `with` block ends."""

    def __init__(self, port: int = 0) -> None:
        self.contacts: list[str] = []
        self._listener = socket.create_server(("127.0.0.1", port))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._serve, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._closing.set()
        self._thread.join()
        self._listener.close()

    def addresses(self) -> dict[str, str]:
        """Return the variables that send Nomad's clients here, either directly or as their proxy."""
        return dict.fromkeys(("NOMAD_ADDR", *_PROXY_VARIABLES), self.url) | {"no_proxy": "", "NO_PROXY": ""}

    def environment(self) -> dict[str, str]:
        """Return `addresses` and the other variables that an operator's shell might have."""
        products = dict.fromkeys(_ADDRESS_VARIABLES, self.url)
        tokens = dict.fromkeys(_TOKEN_VARIABLES, "decoy-token")
        return self.addresses() | products | tokens | {"NOMAD_REGION": "decoy", "NOMAD_NAMESPACE": "decoy"}

    def _serve(self) -> None:
        with selectors.DefaultSelector() as selector:
            selector.register(self._listener, selectors.EVENT_READ)
            while len(self.contacts) < _MAX_CONTACTS:
                is_closing = self._closing.is_set()
                if selector.select(0 if is_closing else _POLL_S):
                    self.contacts.append(f"{self.url} received {self._first_line()!r}")
                elif is_closing:
                    return

    def _first_line(self) -> bytes:
        with suppress(OSError), self._listener.accept()[0] as connection:
            connection.settimeout(_READ_TIMEOUT_S)
            return connection.recv(200).partition(b"\r\n")[0]
        return b""
