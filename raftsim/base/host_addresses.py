"""What the synchronous and asyncio clients share to connect to a hostname."""

import socket
from typing import Final

# If a name has several addresses, each first gets this long to accept a connection, so that a dead one can't use up a
# request's time. Those that time out then get a longer turn, in case the link is only slow.
FIRST_ATTEMPT_S: Final = 0.5


def system_addresses(host: str) -> list[str]:
    """Return the IP addresses of `host`, in order of preference. Raises socket.gaierror."""
    try:
        records = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    except UnicodeError as error:
        raise socket.gaierror(socket.EAI_NONAME, str(error)) from error
    addresses = []
    for *_, sockaddr in records:
        zone = f"%{sockaddr[3]}" if len(sockaddr) == 4 and sockaddr[3] else ""
        addresses.append(f"{sockaddr[0]}{zone}")
    return addresses
