"""A model checker: runs a small cluster of the class Raft through all orders of events, up to given bounds.

Not explored: time (so pre-vote, check-quorum and stickiness are off), membership changes, snapshots, and events while a
disk is busy, except that a server may crash before any write.
"""
