"""OpenBao, a fork of Vault with the same API paths. This support is based on its documentation and source code.

None of it has been tested against real OpenBao servers.
"""
