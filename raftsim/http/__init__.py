"""Serve the operator API over HTTP.

`routes.py` maps each path to a handler in `endpoints/`. A handler takes a request and returns either a response or a
request for the Raft node (see `node_requests.py`). Handlers never touch sockets, so the simulator can call them too.

On a live server, `http_server.py` listens for connections and aiohttp parses the requests. `client_connection.py`
enforces the limits that aiohttp lacks. `responder.py` reads each request and sends its response, and `handler_run.py`
calls the handler and the node in between.

No request may delay heartbeats. A handler's work that grows with the stored data runs in time slices, and regular
expressions run in the processes of `filters/`. Its other work is limited by the size of a request, and a `TurnBudget`
limits how much of that runs in one iteration of the event loop.
"""
