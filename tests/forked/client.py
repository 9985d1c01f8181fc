"""`python -I -S client.py SOCKET ARGUMENTS` does what `raftsim ARGUMENTS` does, and imports little."""

import marshal
import os
import signal
import socket
import sys

FORWARDED = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1)

signal.pthread_sigmask(signal.SIG_BLOCK, FORWARDED)
ignored = " ".join(str(number) for number in FORWARDED if signal.getsignal(number) == signal.SIG_IGN)
_, path, *arguments = sys.argv
requests = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
requests.connect(path)
server, other_end = socket.socketpair(type=socket.SOCK_SEQPACKET)
request = marshal.dumps((os.getcwd(), {**os.environ, "TEST_IGNORED_SIGNALS": ignored}, arguments))
socket.send_fds(requests, [request], [other_end.fileno(), 0, 1, 2])
other_end.close()
pid = int(server.recv(16))
for number in FORWARDED:
    signal.signal(number, lambda number, _: os.kill(pid, number))
signal.pthread_sigmask(signal.SIG_UNBLOCK, FORWARDED)
code = int(server.recv(16))
if code < 0:
    signal.signal(-code, signal.SIG_DFL)
    os.kill(os.getpid(), -code)
os._exit(code)
