"""Server roles (paper 5.1; dissertation 9.6), and the changes that can be made to a server's membership.

These strings also appear in messages, in traces, and in the server status.
"""

from typing import Final

FOLLOWER: Final = "follower"
PRE_CANDIDATE: Final = "pre-candidate"
CANDIDATE: Final = "candidate"
LEADER: Final = "leader"

VOTER: Final = "voter"  # add a voter, or promote a learner
LEARNER: Final = "learner"  # add a non-voter, or demote a voter
REMOVE: Final = "remove"
MOVE: Final = "move"  # change a member's address
