"""The operator API over HTTP.

`routes.py` maps each path to a handler in `endpoints/`. A handler is a function from a request to a response, or to a
request for the Raft node (`node_requests.py`). Handlers don't use sockets, so the simulator calls the same ones.

On a live server, `http_server.py` listens and aiohttp parses requests. `client_connection.py` adds the limits that
aiohttp lacks, and `responder.py` calls the handlers and sends their responses.
"""
