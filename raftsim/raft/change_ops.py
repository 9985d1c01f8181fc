"""The kinds of membership change."""

from __future__ import annotations

VOTER = "voter"  # add a voter, or promote a learner
LEARNER = "learner"  # add a non-voter, or demote a voter
REMOVE = "remove"
MOVE = "move"  # change a member's address
