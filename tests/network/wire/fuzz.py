"""Fuzzes every decoder of network input under a memory cap: `python -m tests.network.wire.fuzz SEED CASES`.

A decoder must return a value or raise its documented error. Exceeding the cap raises MemoryError. Results and custom
queries are exempt from the limit, so they only get small hostile values. Every field around them also gets large ones.
"""

import resource
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

from raftsim.machine import acl_commands, decoder, variable_commands
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.machine.base import InvalidRequest
from raftsim.machine.locks import lock_service
from raftsim.machine.scheduler_config import SCHEDULER
from raftsim.machine.sessions import session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.value_count import check_value_count
from raftsim.network import remote_log
from raftsim.network.wire import client_protocol, discovery_messages, handshake, message_codec
from raftsim.network.wire.packing import pack, unpack
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.peer_messages import OLDEST_PROTOCOL, PEER_PROTOCOL
from raftsim.server.requests import Query
from tests.network.wire.corruption import with_each_field_replaced
from tests.network.wire.shapes import SHAPES

CAP_BYTES = 100 << 20
LARGE_BYTES = 3 << 20  # Without a limit, the worst shapes take three times the cap.
HOLE = "the hostile value goes here"
MACHINE = WithAcl(standard_machine())
INFO = (1, "n1", "n1.global", "127.0.0.1:4647", 3, "dc1", "1.0", PEER_PROTOCOL)
CONFIG = (("n1",), (), (), (), False, (("n1", "127.0.0.1:4647"),))
OUTCOME = (1, "ok", {"index": 1, "path": "a"}, "", None, False)
QUERY = (2, ("get", "default", "a"), False, None, 0.0)
CUSTOM_QUERY = (2, (), False, None, 0.0)
PUT = variable_commands.put_command("default", "a", {"k": "v"}, None, 1)
ACQUIRE = variable_commands.acquire_command("default", "a", None, 1, "id", 10**10, 10**10)
POLICY = acl_commands.if_unchanged_command(1, acl_commands.delete_policies_command(["a"]))


def handle_request(payload: bytes) -> None:
    _, request = client_protocol.decode_request(payload, limit_queries=True)
    if isinstance(request, Query):
        MACHINE.query(request.query)
    else:
        MACHINE.check_command(request.data)


def prefixed(prefix: bytes, decode: Callable[[bytes], Any], command: bytes) -> tuple[Callable[[bytes], Any], bytes]:
    return lambda data: decode(prefix + data), command.removeprefix(prefix)


# Each decoder, with a valid input.
TARGETS = [
    (handle_request, pack((1, (1, PUT)))),
    (handle_request, pack((1, QUERY))),
    (client_protocol.decode_request, pack((2, CUSTOM_QUERY))),
    (partial(message_codec.decode, limit_queries=True), pack((5, "n1", "n2", 1, QUERY))),
    (message_codec.decode, pack((5, "n1", "n2", 2, CUSTOM_QUERY))),
    (client_protocol.decode_answer, pack((1, OUTCOME, ""))),
    (client_protocol.decode_hello, pack(("raftsim-client", 1, 2, "c", "n1", "", ""))),
    (handshake.read_hello, pack(("raftsim", PEER_PROTOCOL, OLDEST_PROTOCOL, 1, "c", INFO))),
    (discovery_messages.decode_answer, pack(("raftsim-knock", 2, 2, (1, INFO, "", 3, (), False, ()), ""))),
    (remote_log.decode_log_request, pack(("raftsim-log", 1, "c", "INFO", False, False))),
    (message_codec.decode, pack((3, 1, "n1", "n2", 1, 1, ((1, 1, PUT),), 1, 1, None, False))),
    (message_codec.decode, pack((5, "n1", "n2", 1, (5, (("voter", "n3", "127.0.0.1:1"),), "")))),
    (message_codec.decode, pack((6, "n1", "n2", 1, OUTCOME))),
    (message_codec.decode, pack((7, 1, "n1", "n2", (1, 1, CONFIG, 1), 0, b"state", True, 1, b""))),
    (message_codec.decode, pack((12, "n1", "n2", ((1, INFO, "", 1),)))),
    (MACHINE.check_command, PUT),
    (lambda data: MACHINE.check_command(session_command(1, 1, data)), ACQUIRE),
    (lock_service().check_command, pack(("acquire", "a", "b"))),
    prefixed(b"\xc1", MACHINE.check_command, session_command(1, 1, PUT)),
    prefixed(acl_commands.PREFIX, MACHINE.check_command, POLICY),
    prefixed(AUTOPILOT.prefix, AUTOPILOT.decode, AUTOPILOT.command(AUTOPILOT.default, None)),
    prefixed(SCHEDULER.prefix, SCHEDULER.decode, SCHEDULER.command(SCHEDULER.default, None)),
]
EXEMPT_TEMPLATES = {
    pack((1, (1, "ok", HOLE, "", None, False), "")),
    pack((6, "n1", "n2", 1, (1, "ok", HOLE, "", None, False))),
    pack((2, (2, HOLE, False, None, 0.0))),
    pack((5, "n1", "n2", 2, (2, HOLE, False, None, 0.0))),
}


def hostile_input(random: Random, templates: list[bytes], *, large: bool) -> bytes:
    """Replace one field with a hostile value, and sometimes also corrupt a few bytes."""
    template = random.choice(templates)
    large = large and template not in EXEMPT_TEMPLATES
    size = random.randrange(LARGE_BYTES) if large else random.choice((1, 4, 16, 64, 1000, 4000))
    if large or random.random() < 0.5:
        value = random.choice(list(SHAPES.values()))(size)
    else:
        value = pack(random.choice((None, True, -1, 0, 2**64 - 1, float("nan"), "", "\udc80", "[:", b"", (), {})))
    data = bytearray(template.replace(pack(HOLE), value))
    for _ in range(random.choice((0, 0, 1, 3))):
        start = random.randrange(len(data) + 1)
        data[start : start + random.randrange(3)] = random.randbytes(random.randrange(3))
    return bytes(data)


def assert_agrees_with_msgpack(data: bytes) -> None:
    """Check that the value count never rejects a small input that msgpack accepts."""
    try:
        decoder.decode_trusted(data)
    except ValueError:
        return
    check_value_count(data)
    unpack(data)


def main(seed: int, cases: int) -> None:
    for decode, valid in TARGETS:
        decode(valid)
    targets = [(decode, [valid, *with_each_field_replaced(valid, HOLE)]) for decode, valid in TARGETS]
    cap = int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize() + CAP_BYTES
    resource.setrlimit(resource.RLIMIT_AS, (cap, cap))
    random = Random(seed)
    for case in range(cases):
        decode, templates = random.choice(targets)
        data = hostile_input(random, templates, large=case % 300 == 0)
        try:
            with suppress(ProtocolViolation, InvalidRequest):
                decode(data)
            if len(data) < 2000:
                assert_agrees_with_msgpack(data)
        except Exception as error:
            error.add_note(f"seed {seed}, case {case}: {len(data)} bytes, starting with {data[:200]!r}")
            raise


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
