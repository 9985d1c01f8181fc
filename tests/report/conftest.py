"""The reports are made from the same traces as the web UI."""

from tests.web.conftest import ghosts, trace

__all__ = ["ghosts", "trace"]
