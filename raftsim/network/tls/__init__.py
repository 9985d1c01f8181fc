"""TLS for the sockets of servers and clients, and test certificates.

`contexts.py` reads and writes certificate files, makes OpenSSL's contexts from them, and translates handshake errors.
`connections.py` is the TLS protocol between a transport and the protocol that uses it, for the ports of a server and
for clients. `certificates.py` makes and reads certificates. Only it needs the library `cryptography`, the extra `tls`.
"""


class TlsError(OSError):
    """A certificate, a key or a handshake failed. The message is one sentence, in which "it" is the other side."""
