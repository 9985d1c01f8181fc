"""The operations of a membership change."""

from __future__ import annotations

VOTER = "voter"  # add, or promote a learner
LEARNER = "learner"  # add as a non-voter, or demote a voter
REMOVE = "remove"
MOVE = "move"  # change the address of a member
