"""Error messages that Nomad's API defines and that raftsim's own commands look for in responses."""

from typing import Final

VARIABLE_NOT_FOUND: Final = "variable not found"
INVALID_POLICY_RULES: Final = "failed to parse rules: "
NOT_IN_CONFIGURATION: Final = "was not found in the Raft configuration"
