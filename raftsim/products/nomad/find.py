"""Nomad doesn't need a finder.

The general options already read its environment variables, and it's the default when no probe matches.
"""

from typing import Final

FINDER: Final = None
