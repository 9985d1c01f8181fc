"""A synchronous client for Nomad's API, used by commands and operator tools.

`client.py` sends the requests and reports their errors. `server_address.py` decides how to reach a server, with
`tls_options.py` and `proxy_variables.py`. `connection.py` connects to it with `http.client`, and `deadline.py`
limits the total time. `basic_auth.py` handles credentials. `log_stream.py` and `variable_lock.py` build on the client.
"""
