"""The header that tells a client when a successful request did less than it does in Nomad.

The body stays the same as Nomad's, and Nomad's clients ignore the header.
"""

from typing import Final

NOTE: Final = "X-Raftsim-Note"
NOT_ENCRYPTED: Final = "Variables are not encrypted at rest. raftsim's root keys are only for rehearsing a rotation."
