"""Blocking queries: turns the `index` and `wait` parameters into a request that waits for a change."""

from __future__ import annotations

import random
from typing import Any, Final

from raftsim.http.params import ReadParams
from raftsim.server import requests

MAX_WAIT_S: Final = 300.0  # of a blocking query, also when the client gives no time
_SPREAD: Final = 16  # up to 1/16 of the wait is added at random, so that clients do not all come back at once


def blocking_query(query: tuple[Any, ...], params: ReadParams) -> requests.Query:
    """The request for `query`. With an `index`, the node answers when the result has a greater one or the wait is over.

    https://developer.hashicorp.com/nomad/api-docs#blocking-queries
    """
    if params.index == 0:
        return requests.Query(query, params.stale)
    wait_s = min(params.wait_s, MAX_WAIT_S) if params.wait_s > 0 else MAX_WAIT_S
    return requests.Query(query, params.stale, params.index, wait_s + random.uniform(0, wait_s / _SPREAD))
