"""How write downtime is measured."""

import time
from threading import Event

from raftsim.ops.plan.live.writer import INTERVAL_S, Writer
from tests.polling import wait_until


def test_downtime_covers_the_failed_writes():
    failed_at = []

    def write(_server):
        if len(failed_at) < 5:
            failed_at.append(time.monotonic())
            return False
        return True

    with Writer(lambda: ["n1"], write) as writer:
        wait_until(lambda: writer.has_written_since(0.0))
        assert writer.take_downtime_s() >= failed_at[-1] - failed_at[0] - INTERVAL_S


def test_hung_server_does_not_block_other_writes():
    hanging, released = Event(), Event()

    def write(server):
        if server == "n1":
            hanging.set()
            released.wait()
        return server == "n2"

    with Writer(lambda: ["n1", "n2"], write) as writer:
        try:
            wait_until(hanging.is_set)
            hung_at = time.monotonic()
            wait_until(lambda: writer.has_written_since(hung_at))
        finally:
            released.set()
