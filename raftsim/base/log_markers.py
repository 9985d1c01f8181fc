"""Fragments of agent log lines that raftsim parses (local_cluster/history.py).

Existing cluster directories contain logs with these markers, so they must not change.
"""

from typing import Final

ROLE_ENTERED: Final = "entering %s state:"
REQUEST_ANSWERED: Final = "answered: method="
REQUEST_FIELDS: Final = "%s path=%s status=%s"  # follows REQUEST_ANSWERED and starts with the method
CONFIG_IN_EFFECT: Final = "configuration in force:"
PEERS_JSON_APPLIED: Final = ": followed."
