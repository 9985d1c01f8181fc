"""The live server: a Raft node with real sockets, disks, and clocks, running on asyncio.

Start reading at `live_server.py`, which gives the node its network (`transport.py`), disk (`disk_threads.py`), and
clock (`clock.py`). A server dials every peer (`peer_link.py`) and accepts connections from peers and clients
(`inbound_connection.py`). Until it knows which cluster it belongs to, it runs `discovery_port.py` instead. `faults.py`
injects faults into a server that was started with `-faults`. The `wire` package encodes messages, and `tls` encrypts
connections.

Only `dialer.py` opens connections, and `resolver.py` looks up their hostnames. Only `acceptor.py` listens, within the
open file limit that `file_budget.py` divides.
"""
