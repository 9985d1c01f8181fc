"""TLS for servers and clients, and certificates for local clusters.

`connections.py` is the TLS layer of one connection, and `ports.py` applies it to a server's ports. `contexts.py` builds
OpenSSL contexts from the files in `settings.py`. `certificates.py` creates and describes certificates. It's the only
module that needs the `cryptography` library, which the `tls` extra installs.
"""


class TlsError(OSError):
    """A certificate, key, or handshake error. The message is a single line."""
