"""Ctrl-C can arrive at any point in a request, and must not leave an object that prints a traceback later."""

import gc
import http.client
import sys
from itertools import count

from raftsim.api_client import connection, deadline
from raftsim.api_client.client import Client

FILES = {module.__file__ for module in (connection, deadline, http.client)}


def is_interrupted(request, position):
    """Call `request`, and raise KeyboardInterrupt before its Nth line in FILES. Return False if it has fewer lines."""
    lines = count()

    def trace(frame, event, _):
        if event == "line" and next(lines) == position:
            raise KeyboardInterrupt
        return trace if frame.f_code.co_filename in FILES else None

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        request()
    except KeyboardInterrupt:
        return True
    finally:
        sys.settrace(previous)
    return next(lines) > position


def test_interrupted_request_leaves_no_failing_finalizer(stub, monkeypatch):
    stub.on("GET", "/v1/vars", [])
    client = Client(stub.address)
    failures = []
    gc.collect()
    monkeypatch.setattr(sys, "unraisablehook", lambda event: failures.append((event.exc_type, str(event.exc_value))))
    position = 0
    while is_interrupted(lambda: client.read("/v1/vars"), position):
        position += 1
    gc.collect()
    assert position > 100
    # An interrupted request may leave its socket to the garbage collector, but commands don't show that warning.
    assert {failure for failure in failures if failure[0] is not ResourceWarning} == set()
