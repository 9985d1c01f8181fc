"""A live server: the Raft node with real sockets, disks, and clocks, on asyncio.

Start at `live_server.py`. It gives the node its network (`transport.py`), disk (`disk_threads.py`), and clock
(`clock.py`). A server dials every peer (`peer_link.py`) and accepts connections from peers and clients
(`inbound_connection.py`). Until it knows its cluster, it runs `discovery_port.py` instead. `faults.py` injects faults
into a server that runs with `-faults`. The `wire` package encodes messages, and `tls` encrypts connections.
"""
