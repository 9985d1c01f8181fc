"""API paths specific to Consul. The paths it shares with Nomad are in `hashicorp/endpoints.py`."""

from typing import Final

AUTOPILOT_STATE: Final = "/v1/operator/autopilot/state"
DATACENTERS: Final = "/v1/catalog/datacenters"  # doesn't require a token
KV: Final = "/v1/kv"
METRICS: Final = "/v1/agent/metrics"
SERVER_CATALOG: Final = "/v1/catalog/service/consul"  # without a token, the list is empty
TRANSACTION: Final = "/v1/txn"
TRANSFER_LEADER: Final = "/v1/operator/raft/transfer-leader"
