"""Fragments of agent log lines that local_cluster/ parses.

Existing cluster directories contain logs with these markers, so they must not change.
"""

from typing import Final

ROLE_ENTERED: Final = "entering %s state:"
REQUEST_ANSWERED: Final = "answered: method="
REQUEST_FIELDS: Final = "%s path=%s status=%s"  # follows REQUEST_ANSWERED and starts with the method
REQUEST_DETAILS: Final = " details="  # follows REQUEST_FIELDS for a change, and is followed by JSON
IN_ACTION_LOG: Final = "X-Raftsim-Logged"  # the header of a fault request that servers leave to the action log
CLOCK_JUMP: Final = "X-Raftsim-Clock-Jump"  # the response header with the seconds by which a request moved the clock
CONFIG_IN_EFFECT: Final = "configuration in force:"
PEERS_JSON_APPLIED: Final = ": followed."
STARTING: Final = "==> Starting raftsim agent..."
ERROR_PREFIX: Final = "==> Error starting agent: "
STOPPING_PREFIX: Final = "stopping the server: "  # logged before the reason for a failure
OLD_STOPPING_PREFIX: Final = "this server stops: "  # the same marker in logs written by earlier releases
