"""Run a live server with your own state machine, in your own event loop.

- `lifecycle.py` defines `serve`, which starts and stops the server and reports its failure.
- `arguments.py` turns the arguments of `serve` into an agent's configuration and state machine.
- `server.py` defines `EmbeddedServer`, through which a program uses the cluster.
- `leadership.py` follows the server's role.
- `local_channel.py` passes the program's requests to the server.
"""

from raftsim.agent import ConfigError
from raftsim.embed.leadership import LeadershipLost
from raftsim.embed.lifecycle import ServerFailed, serve
from raftsim.embed.server import Configuration, EmbeddedServer

__all__ = ["ConfigError", "Configuration", "EmbeddedServer", "LeadershipLost", "ServerFailed", "serve"]
