"""API paths specific to Nomad. The paths it shares with Consul are in `hashicorp/endpoints.py`."""

from typing import Final

TRANSFER_LEADERSHIP: Final = "/v1/operator/raft/transfer-leadership"
VARIABLE: Final = "/v1/var"
