"""The data of a server on its disk: a segmented write-ahead log, snapshots, the server's identity, and a lock.

Start with `data_dir.py`, which opens all of these. The log is in `wal.py`, and `log_recovery.py` reads it at startup.
`snapshots.py` keeps the server's snapshots. `snapshot_archive.py` handles the archives that operators save and restore.

Faults of the disk, and how the server reacts:

    no space, error on write or sync, read-only   the write fails, and all later ones (B40). The next start reads the
                                                  log, rewrites its last frame and goes on.
    no space for a snapshot of this server        the snapshot is given up, and the log grows until the next one
    partial write                                 the rest is written, too
    torn write at the end of the log              cut off and noted: it was never acknowledged
    corrupted entries or vote record              refused, with the remedy (B42)
    lost end of the log                           refused: it was durable up to a later place
    missing segment                               refused, unless a snapshot covers everything before its end
    older copy of the data                        refused, after the leader has told of the loss
    missing log                                   refused: the votes are lost with it (B44)
    data of another server or cluster             refused
    newer format, foreign file                    refused
    damaged or truncated snapshot                 noted; an older snapshot and the log replace it, else refused
    snapshot not completely saved or received     removed; noted if it was received
"""
