"""Validate the parameters that most endpoints share, and build the consistency headers for reads.

This covers the HTTP method, `region`, `namespace`, `cas`, and read parameters such as `stale` and `per_page`.
"""

from dataclasses import dataclass
from typing import Final

from raftsim.http.errors import HttpError
from raftsim.http.go_values import parse_bool, parse_duration, parse_int, parse_uint, quote
from raftsim.http.query import Query
from raftsim.http.request_response import HttpRequest
from raftsim.http.server_interface import ServerInfo

NO_PATH_TO_REGION: Final = "No path to region"


def require_method(request: HttpRequest, *methods: str) -> None:
    if request.method not in methods:
        raise HttpError(405, "Invalid method")


def namespace(query: Query) -> str:
    return query.first("namespace") or "default"


def is_own_region(query: Query, info: ServerInfo) -> bool:
    return query.first("region") in ("", info.region)


def check_region(query: Query, info: ServerInfo) -> None:
    """Raise HttpError if the request is for another region.

    To report errors in the same order as Nomad, call this after validating the other parameters and before querying the
    node.
    """
    if "region" in query and not is_own_region(query, info):
        raise HttpError(500, NO_PATH_TO_REGION)


def check_and_set(query: Query, problem: str = "Error parsing cas value") -> int | None:
    """Return the `cas` parameter, or None if it's missing. A write succeeds only if the current index matches it.

    Raises HttpError 400 if the value is invalid.
    """
    if "cas" not in query:
        return None
    text = query.first("cas")
    cas = parse_uint(text)
    if isinstance(cas, str):
        raise HttpError(400, f"{problem}: strconv.ParseUint: parsing {quote(text)}: {cas}")
    return cas


# Go's maximum duration, which is reported if this server has never heard from a leader.
NEVER_MS: Final = ((1 << 63) - 1) // 1_000_000


@dataclass(frozen=True, slots=True)
class ReadParams:
    stale: bool
    prefix: str
    filter: str
    next_token: str
    per_page: int  # 0 or less means no limit
    index: int  # the latest index that the client has seen; 0 means don't block
    wait_s: float  # how long to wait for a newer state; 0 or less means blocking_queries.MAX_WAIT_S


def read_params(query: Query) -> ReadParams:
    """Parse the read parameters. Raises HttpError 400 for the first invalid one, in the order Nomad checks them."""
    stale = _stale(query)
    per_page = parse_int(text, bits=32) if (text := query.first("per_page")) else 0
    if isinstance(per_page, str):
        raise HttpError(400, "Expect a number for `per_page` query string parameter")
    wait_ns = parse_duration(text) if (text := query.first("wait")) else 0
    if wait_ns is None:
        raise HttpError(400, "Invalid wait time")
    index = parse_uint(text) if (text := query.first("index")) else 0
    if isinstance(index, str):
        raise HttpError(400, "Invalid index")
    return ReadParams(
        stale=stale,
        prefix=query.first("prefix"),
        filter=query.first("filter"),
        next_token=query.first("next_token"),
        per_page=per_page,
        index=index,
        wait_s=wait_ns / 1e9,
    )


def regional_params(request: HttpRequest, info: ServerInfo) -> ReadParams:
    """Call `read_params` and then `check_region`. Use this if an endpoint has nothing else to validate."""
    params = read_params(request.query)
    check_region(request.query, info)
    return params


def consistency_headers(index: int, params: ReadParams, info: ServerInfo) -> dict[str, str]:
    """Return the consistency headers for a read.

    The leader confirms every non-stale read, so those reads report a last contact of 0 ms.
    """
    known_leader = True
    contact_ms = 0
    if params.stale:
        status = info.node.status()
        known_leader = status["leader"] is not None
        seconds = status["last_contact_s"]
        contact_ms = NEVER_MS if seconds is None else int(seconds * 1000)
    return {
        "X-Nomad-Index": str(index),
        "X-Nomad-Knownleader": "true" if known_leader else "false",
        "X-Nomad-Lastcontact": str(contact_ms),
    }


def _stale(query: Query) -> bool:
    if "stale" not in query:
        return False
    stale = parse_bool(query.first("stale") or "true")
    if stale is None:
        raise HttpError(400, "Expect `true` or `false` for `stale` query string parameter")
    return stale
