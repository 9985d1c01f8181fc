"""The path that only raftsim's own servers serve. The rest of their API is Nomad's."""

from typing import Final

STATUS: Final = "/v1/raftsim/status"
