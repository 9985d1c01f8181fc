"""An asyncio client for raftsim clusters. Exports `Client` along with its result and exception types."""

from raftsim.client.client import Client
from raftsim.client.errors import ClientError, Conflict, Refused, ResultLost, Unknown
from raftsim.client.variables import Deleted, Put, Variable
from raftsim.network.tls.connections import ClientTls

__all__ = [
    "Client",
    "ClientError",
    "ClientTls",
    "Conflict",
    "Deleted",
    "Put",
    "Refused",
    "ResultLost",
    "Unknown",
    "Variable",
]
