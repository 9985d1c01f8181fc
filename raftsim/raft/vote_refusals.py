"""The reasons for rejecting a vote request, as sent in `VoteReply.reason`.

These strings are frozen protocol values, not messages. They're exchanged between servers running different releases,
stored in traces, and included in the server status. Servers and tools compare them, so never reword one. To show users
different text, map these constants to that text.
"""

from typing import Final

HEARS_LEADER: Final = "hears a leader"
BOUND_BY_LEASE: Final = "may have heard a leader, whose lease is not over"
KNOWS_LATER_TERM: Final = "knows a later term"
HAS_VOTED: Final = "has voted for another"
HAS_NEWER_LOG: Final = "has a newer log"
LOST_DISK: Final = "has lost its memory, and its vote with it"
