"""Nomad needs no finder. The general options already read its variables, and it's assumed when no probe matches."""

from typing import Final

FINDER: Final = None
