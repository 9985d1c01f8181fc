"""Server roles (paper 5.1; dissertation 9.6). These strings also appear in traces and in the server status."""

from __future__ import annotations

from typing import Final

FOLLOWER: Final = "follower"
PRE_CANDIDATE: Final = "pre-candidate"
CANDIDATE: Final = "candidate"
LEADER: Final = "leader"
