"""The replicated state machine: implement the protocol `Machine` to bring your own.

An agent imports its machine by the configuration key `raftsim.machine`, a `package.module:factory`.

`base.py` defines the interface, and `standard.py` builds the default machine: Nomad's variables (`variable*.py`) with
client sessions (`session*.py`) around them. Every server wraps its machine in the ACL state (`acl_*.py`) and the
replicated configurations (`*_config.py`). `locks.py` is a small example of a custom machine.
"""

from raftsim.machine.base import Change, InvalidRequest, Listener, Machine, UnreadableState, at_once

__all__ = ["Change", "InvalidRequest", "Listener", "Machine", "UnreadableState", "at_once"]
