"""Turn the `index` and `wait` parameters into a blocking query, which waits for a change."""

from typing import Any, Final

from raftsim.http.authorization import secret_digest
from raftsim.http.params import ReadParams
from raftsim.http.request_response import HttpRequest
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.acl_machine import MERGED
from raftsim.server import requests

MAX_WAIT_S: Final = 300.0  # maximum blocking time, which is also the default for `wait`
_JITTER_DIVISOR: Final = 16  # add up to 1/16 of the wait as jitter, so that clients don't all retry at the same time


def blocking_query(query: tuple[Any, ...], params: ReadParams, info: ServerInfo) -> requests.Query:
    """Return the node request for `query`.

    If the client passed an `index`, the node responds once the result has a higher index or the wait times out. See
    https://developer.hashicorp.com/nomad/api-docs#blocking-queries
    """
    if params.index == 0:
        return requests.Query(query, params.stale)
    wait_s = min(params.wait_s, MAX_WAIT_S) if params.wait_s > 0 else MAX_WAIT_S
    wait_s += info.jitter(wait_s / _JITTER_DIVISOR)
    return requests.Query(query, params.stale, params.index, wait_s, data_only=True)


def visible_query(
    request: HttpRequest, params: ReadParams, info: ServerInfo, *queries: tuple[Any, ...]
) -> requests.Query:
    """Return a `blocking_query` for a list that's built from `queries`, and filtered by the token's permissions.

    Its index rises whenever any of those change.
    """
    if info.acl is not None:
        queries = (*queries, ("acl-access", secret_digest(request)))
    return blocking_query(queries[0] if len(queries) == 1 else (MERGED, *queries), params, info)
