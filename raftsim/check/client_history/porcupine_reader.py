"""Read a history in the format that `raftsim export porcupine` writes, with one JSON object per operation."""

from __future__ import annotations

import json

from raftsim.check.client_history.history_files import BadHistory, History, read_or_write


def read_porcupine(text: str) -> History:
    """Parse a Porcupine history. Raises BadHistory."""
    operations = []
    for number, line in enumerate(text.splitlines(), 1):
        if not line.strip():
            continue
        try:
            fields = json.loads(line)
            request, response = fields["Input"], fields["Output"]
            if request["Op"] not in ("read", "write"):
                raise BadHistory(number, f"Op must be 'read' or 'write', got {request['Op']!r:.40}")
            wrote = request["Op"] == "write"
            value = (request if wrote else response)["Value"]
            called = int(fields["Call"])
            returned = None if response["Unknown"] else int(fields["Return"])
            process = f"client {int(fields['ClientId'])}"
            key = str(request["Key"])
        except BadHistory:
            raise
        except KeyError as error:
            raise BadHistory(number, f"invalid Porcupine operation: {error} is missing") from None
        except (ValueError, TypeError, RecursionError) as error:
            raise BadHistory(number, f"invalid Porcupine operation: {error!s:.80}") from None
        if returned is not None and returned < called:
            raise BadHistory(number, f"Return {returned} is before Call {called}")
        encoded = None if value is None else json.dumps(value, ensure_ascii=False, sort_keys=True)
        operations.append(read_or_write(process, key, wrote=wrote, value=encoded, called=called, returned=returned))
    times = {time for operation in operations for time in (operation.called, operation.returned) if time is not None}
    return History(operations, {time: time / 1e9 for time in times})
