"""Defines what a product's `observe.py` provides: the read-only requests that describe one server."""

import time
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, ClassVar, Final

from raftsim.api_client.errors import ApiError
from raftsim.http.go_values import parse_duration
from raftsim.products.observation import Observation
from raftsim.products.registry import load

if TYPE_CHECKING:  # A browser diagnoses its simulated cluster, but can't import the client.
    from raftsim.api_client.client import Client, Response

REQUEST_TIMEOUT_S: Final = 2.5  # a working server responds sooner; without a leader, Nomad responds after 5 s
MAX_MEMBERS: Final = 100  # the most servers to read from one response
AUTHORIZATION: Final = "Authorization"
_SESSION_TIMEOUT_S: Final = 4.0  # for all requests to one server
_SLOW_SESSION_TIMEOUT_S: Final = 8.0  # for a server that keeps responding
_MAX_REASON_CHARS: Final = 200


class NotThisProduct(Exception):
    """Raised when a response isn't what the product would send. The message says what's wrong with it."""

    def __init__(self, message: str, hint: str = "") -> None:
        super().__init__(message)
        self.hint = hint


class ServerSession:
    """Sends the requests for one observation, within a shared time limit."""

    def __init__(self, client: Client, token: str, *, given: bool, known: Collection[str] = ()) -> None:
        self.client = client
        self.token = token
        self.given = given  # the user specified this address
        self._known = known  # the IDs and Raft addresses that the given servers reported
        self._deadline = time.monotonic() + _SESSION_TIMEOUT_S
        self._latest_deadline = time.monotonic() + _SLOW_SESSION_TIMEOUT_S

    @property
    def remaining_s(self) -> float:
        return self._deadline - time.monotonic()

    def first_request(self, path: str, **query: str) -> Response:
        """Send the first request without a token, because any program could be listening. Raises ApiError."""
        proxy_login = self.client.headers.get(AUTHORIZATION, "") if self.given else ""
        response = request_through_proxy(self._anonymous().within(REQUEST_TIMEOUT_S), proxy_login, path, **query)
        if response.status == HTTPStatus.BAD_REQUEST and "HTTPS server" in response.text:
            message = f"{self.client.address} requires TLS"
            raise ApiError(message, status=response.status, hint="Use an address that starts with https.")
        return response

    def request_anonymously(self, path: str, **query: str) -> Response | None:
        """Send a further request without the token. Return None if there's no response in time."""
        return self._send(self._anonymous(), path, None, query)

    def withhold_token_unless_known(self, keys: Iterable[str]) -> None:
        """Continue without the token unless a discovered server reports an ID or address that the given ones did."""
        if not self.given and not any(key and key in self._known for key in keys):
            self.withhold_token()

    def withhold_token(self) -> None:
        self.client, self.token = self._anonymous(), ""

    def _anonymous(self) -> Client:
        client = self.client.without_nomad({})
        client.common = self.client.common
        return client

    def request(self, path: str, document: object = None, /, **query: str) -> Response | None:
        """Send a further request. Return None if there's no response in time."""
        return self._send(self.client, path, document, query)

    def _send(self, client: Client, path: str, document: object, query: dict[str, str]) -> Response | None:
        remaining_s = self.remaining_s
        if remaining_s <= 0:
            return None
        try:
            response = client.within(min(REQUEST_TIMEOUT_S, remaining_s)).request(path, document, **query)
        except ApiError:
            return None
        self._deadline = min(time.monotonic() + remaining_s, self._latest_deadline)
        return response


@dataclass(frozen=True, slots=True, kw_only=True)
class Repairs:
    """Templates for the commands that `why` suggests. Values are quoted for the shell. "" means there's no command."""

    permissions: str  # which credentials are needed to list the members
    log_access: str  # how to get access to the log indexes, as an imperative
    timing_access: str = ""  # what else reading the leader's `RaftTimings` takes, as a lowercase imperative
    inspect: str = ""  # shows the servers at `{addresses}` without needing a quorum; defaults to `status_command`
    unseal: str = ""  # unseals the server at `{address}`
    join: str = ""  # makes the server at `{address}` join through the API address `{leader}`
    join_settings: str = ""  # what a member needs for its first start, if it's added before that
    recovery_guide: str = ""  # shows how to recover from quorum loss; the default is the text in `Product.restore`
    list_alarms: str = ""
    free_space: tuple[tuple[str, str], ...] = ()  # (description, command) for each step after compaction
    compact: str = ""  # discards the history of old revisions


class Observer:
    """Observes the servers of one product."""

    repairs: ClassVar[Repairs]
    silence_s: ClassVar[float] = 2.0  # a working follower is never out of contact with its leader for this long
    commit_s: ClassVar[float] = 4.0  # writes are failing if the commit index stays behind the log for this long
    uses_gossip: ClassVar[bool] = False
    gossip_fails_late: ClassVar[bool] = False  # gossip lists a silent server as alive for longer than a survey takes
    drops_silent_leader: ClassVar[bool] = False  # a follower only reports a leader that it has recently heard from
    leader_can_hang: ClassVar[bool] = False  # a leader whose disk hangs stays the leader, and its log looks idle
    apply_can_hang: ClassVar[bool] = False  # writes wait for the leader's state machine, which waits for a disk
    reports_timings: ClassVar[bool] = False  # the leader's metrics show how quickly each follower responds
    # The leader reports on its followers firsthand, and each server's status shows whether its own disk is slow.
    has_detailed_status: ClassVar[bool] = False
    guesses_api_addresses: ClassVar[bool] = False  # its servers don't always list each other's API addresses

    def observe(self, session: ServerSession) -> Observation:
        """Query one server. Raises ApiError if the first request fails, and NotThisProduct for a wrong response."""
        raise NotImplementedError

    def locate_api(self, _raft_address: str) -> str:
        """Return the API address that a Raft port reports, or "" if there is none."""
        return ""

    def client_at(self, client: Client, address: str) -> Client:
        """Return a client for a discovered address. Raises Failure if the address is invalid."""
        return client.at(address)


def observer_of(product: str) -> Observer:
    observer: Observer = load(product, "observe").OBSERVER
    return observer


def request_through_proxy(anonymous: Client, login: str, path: str, **query: str) -> Response:
    """Send a request, and repeat it with `login` as the Authorization header if a proxy asks for one."""
    response = anonymous.request(path, **query)
    if response.status != HTTPStatus.UNAUTHORIZED or not login:
        return response
    client = anonymous.without_nomad({AUTHORIZATION: login})
    client.common = anonymous.common
    return client.request(path, **query)


def document_of(response: Response | None, statuses: Iterable[int] = (HTTPStatus.OK,)) -> dict[str, Any]:
    """Return the JSON object in a response that has one of these statuses, or else {}."""
    document = response.document() if response and response.status in statuses else None
    return document if isinstance(document, dict) else {}


def describe_response(response: Response) -> str:
    """Return the status and the start of the body, such as `403 (Permission denied)`."""
    reason = " ".join(response.text.split())[:_MAX_REASON_CHARS]
    return f"{response.status} ({reason})" if reason else str(response.status)


def denial(response: Response | None) -> str:
    """Describe a response that rejects the credentials. Return "" for any other response."""
    is_denied = response is not None and (
        response.status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN) or "ACL token not found" in response.text
    )
    return describe_response(response) if response and is_denied else ""


def server_error(path: str, response: Response | None) -> str:
    """Describe a request that timed out or failed in the server. Return "" for any other response."""
    if response is None:
        return f"A request for {path} got no response"
    is_error = response.status == HTTPStatus.INTERNAL_SERVER_ERROR
    return f"A request for {path} failed with {describe_response(response)}" if is_error else ""


def text_of(value: object) -> str:
    return "" if value is None else str(value)


def number_of(value: Any) -> int | None:
    """Convert a JSON number or a decimal string. Raises ValueError or TypeError for anything else but None."""
    return None if value is None else int(value)


def seconds_of(duration: object) -> float | None:
    """Parse a Go duration. Return None for "never", for a negative duration, and for anything else."""
    nanoseconds = parse_duration(str(duration))
    return None if nanoseconds is None or nanoseconds < 0 else nanoseconds / 1e9
