"""Run a Go adapter as one server, and reduce Go's crash reports to the library's stack frames."""

from raftsim.grader.lab.server_process import LabServer


class GoroutineServer(LabServer):
    """An adapter in the seeded runtime. Its command is the program, followed by the directory of the library's code."""


class PlainServer(GoroutineServer):
    """An adapter without goroutines, which the `start` call can reset."""

    environment = None
    is_reusable = True
