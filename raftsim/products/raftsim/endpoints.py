"""The one API path that's specific to raftsim. The rest of its API matches Nomad's."""

from typing import Final

STATUS: Final = "/v1/raftsim/status"
