"""The wire format between servers, and between clients and servers: frames, handshakes, and messages."""
