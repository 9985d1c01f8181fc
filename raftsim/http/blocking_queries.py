"""Turn the `index` and `wait` parameters into a blocking query, which waits for a change."""

from __future__ import annotations

from typing import Any, Final

from raftsim.http.params import ReadParams
from raftsim.http.server_interface import ServerInfo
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
