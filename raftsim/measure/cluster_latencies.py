"""Query the leader of a running cluster for the latencies it has measured."""

import time
from collections.abc import Callable
from typing import Final, cast

from raftsim.api_client.client import ApiError, Client, record, reported
from raftsim.measure.advice_inputs import (
    MIN_SAMPLES,
    Measured,
    read_measurements,
)
from raftsim.server.status_types import ServerStatus

PATIENCE_S: Final = 15.0
POLL_INTERVAL_S: Final = 0.2


def measure_cluster(client: Client, show: Callable[[str], None]) -> Measured:
    """Return the leader's measured latencies, waiting until it has enough samples. Raises Failure."""
    end = time.monotonic() + PATIENCE_S
    with reported("Error measuring the cluster"):
        while True:
            try:
                status = cast("ServerStatus", record(client.read("/v1/raftsim/status", leader="true")))
                leader = read_measurements(status)
            except (KeyError, TypeError) as error:
                raise ApiError(f"the response isn't a raftsim server status: {error!r}") from error
            if leader.voters == 1:
                raise ApiError(f"{leader.server} is the only voter, so there are no election timeouts to tune")
            if leader.latency is not None:
                return leader
            if time.monotonic() > end:
                raise ApiError(
                    f"not enough samples: the leader, {leader.server}, has measured {leader.samples} of the "
                    f"{MIN_SAMPLES} round trips needed to a single follower"
                )
            show(f"{leader.server} has measured {leader.samples} of {MIN_SAMPLES} round trips")
            time.sleep(POLL_INTERVAL_S)
