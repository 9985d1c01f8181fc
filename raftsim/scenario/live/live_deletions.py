"""Read the deletions of variables from a live server's event stream."""

import json
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from raftsim.api_client.client import ApiError, Client
from raftsim.http.endpoints.event_stream import GAP
from raftsim.machine.variables import TOPIC
from raftsim.scenario.model.deletions import Deletions
from raftsim.server.change_events import ANY

_STREAM_TIMEOUT_S: Final = 2.0


def streamed_deletions(address: str, indexes: range, token: str = "") -> Deletions:
    """Read a live server's event stream, until it has covered `indexes` or stops."""
    deletions = Deletions()
    client = Client(address, token=token).within(_STREAM_TIMEOUT_S)
    stream = client.stream("/v1/event/stream", topic=TOPIC, namespace=ANY, index=str(indexes.start))
    with suppress(ApiError):
        for events in _batches(stream):
            for event in events:
                if event["Topic"] == GAP:
                    deletions.unknown_until = event["Index"]
                else:
                    is_deleted = event["Payload"]["Deleted"]
                    deletions.note(event["Index"], event["Namespace"], event["Key"], is_deleted=is_deleted)
            if max(deletions.unknown_until, deletions.last_index) >= indexes.stop - 1:
                break
    return deletions


def _batches(chunks: Iterator[str]) -> Iterator[list[dict[str, Any]]]:
    unfinished = ""
    for chunk in chunks:
        *lines, unfinished = (unfinished + chunk).split("\n")
        yield from (json.loads(line).get("Events", []) for line in lines)
