"""The program that `agent/replay_processes.py` starts. It replays histories until its input is closed."""

from __future__ import annotations

import faulthandler
import importlib
import os
import sys
from typing import Final

import msgpack

from raftsim.agent.import_state_machine import import_state_machine, with_sessions
from raftsim.agent_sim.replay_clock import ReplayClock
from raftsim.machine.base import Machine
from raftsim.machine.user_errors import USER_ERRORS, describe_error
from raftsim.sim.hash_seed_check import replay

_TIMEOUT_S: Final = 120


def main() -> None:
    clock = ReplayClock(int(sys.argv[1]))
    clock.install()
    with open(os.dup(0), "rb", buffering=0) as requests, open(os.dup(1), "wb") as responses:
        null = os.open(os.devnull, os.O_RDWR)  # The user's code may print.
        os.dup2(null, 0)
        os.dup2(null, 1)
        for name, module, history in msgpack.Unpacker(requests, max_buffer_size=0):
            faulthandler.dump_traceback_later(_TIMEOUT_S, exit=True)
            clock.reset()
            response: object
            try:
                response = replay(_create(name, module), history)
            except USER_ERRORS as error:
                response = f"another process can't create the state machine: {describe_error(error)}"
            faulthandler.cancel_dump_traceback_later()
            responses.write(msgpack.packb(response, unicode_errors="surrogatepass"))
            responses.flush()


def _create(name: str, module: str) -> Machine:
    if not module:
        return import_state_machine(name)
    factory = getattr(importlib.import_module(module), name.rpartition(":")[2])
    return with_sessions(factory, factory())


if __name__ == "__main__":
    main()
