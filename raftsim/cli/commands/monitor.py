"""`raftsim monitor`: streams a server's log."""

import codecs
from typing import Final

from raftsim.api_client.client import Client
from raftsim.api_client.log_stream import frames, log_bytes
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import command, option

_SERVER: Final = 'The server to monitor: a name, an ID, or "leader". Default: the server that receives the request.'


@command(
    "monitor",
    ("Stream the log of the server at NOMAD_ADDR", "raftsim monitor"),
    ("Include every request that the server handles", "raftsim monitor -log-level=debug"),
    ("Stream another server's log through that server", "raftsim monitor -server-id=n2.global"),
    ("Extract just the messages in a script", "raftsim monitor -json | jq -r '.[\"@message\"]'"),
)
@option("log-level", value="<level>", default="INFO", help="Show messages at this level and above.")
@option("log-include-location", help="Include the source location of each message.")
@option("json", dest="as_json", help="Output each message as a JSON object.")
@option("server-id", value="<id>", default="", help=_SERVER)
@with_client("Error monitoring the log")
def monitor(client: Client, *, log_level: str, log_include_location: bool, as_json: bool, server_id: str) -> None:
    """Stream a server's log at any log level.

    The stream continues until the server stops, your token changes, or you press Ctrl-C. The levels are trace, debug,
    info, warn, and error. If the server logs faster than the output can be printed, some lines are dropped and their
    count is reported.
    """
    query = {
        "log_level": log_level,
        "log_include_location": "true" if log_include_location else "",
        "log_json": "true" if as_json else "",
        "server_id": server_id,
    }
    decoder = codecs.getincrementaldecoder("utf-8")("replace")
    for frame in frames(client.stream("/v1/agent/monitor", **query)):
        print(decoder.decode(log_bytes(frame)), end="", flush=True)
