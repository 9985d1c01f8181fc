"""The program that `agent/replay_processes.py` starts. It replays histories until its input is closed."""

import faulthandler
import pickle
from io import BufferedReader
from typing import Any, BinaryIO, Final

import msgpack

from raftsim.agent.import_state_machine import import_state_machine, with_sessions
from raftsim.agent_sim.replay_clock import ReplayClock
from raftsim.agent_sim.replay_effects import EffectGuard
from raftsim.machine.base import Machine
from raftsim.machine.user_errors import USER_ERRORS, describe_error
from raftsim.sim.hash_seed_check import Step, replay

_TIMEOUT_S: Final = 120


def main(requests: BufferedReader, responses: BinaryIO, unix_time: int) -> None:
    clock, guard = ReplayClock(unix_time), EffectGuard()
    clock.install()
    guard.install()
    for machine, history in msgpack.Unpacker(requests.raw, max_buffer_size=0):
        faulthandler.dump_traceback_later(_TIMEOUT_S, exit=True)
        clock.reset()
        response = _respond(machine, history, guard, clock)
        faulthandler.cancel_dump_traceback_later()
        responses.write(msgpack.packb(response, unicode_errors="surrogatepass"))
        responses.flush()


def _respond(sent: str | bytes, history: list[Any], guard: EffectGuard, clock: ReplayClock) -> list[Step] | str:
    """Return the steps, or the reason that there are none."""
    try:
        machine = _create(sent)
        guard.prevented = ""  # Libraries try side effects when they're imported, and do without them.
        steps = replay(machine, history, clock.shared)
    except USER_ERRORS as error:
        return f"another process can't create the state machine: {describe_error(error)}"
    return f"the state machine's commands {guard.prevented}, which a replay may not do" if guard.prevented else steps


def _create(machine: str | bytes) -> Machine:
    if isinstance(machine, str):
        return import_state_machine(machine)
    factory = pickle.loads(machine)  # It's from the parent process, through a private pipe.
    return with_sessions(factory, factory())
