"""A server's on-disk data: a segmented write-ahead log, snapshots, the server's identity, and a lock.

Start with `data_dir.py`, which opens all of these. The log is in `wal.py`, and `log_recovery.py` reads it at startup.
`snapshots.py` manages the server's snapshots. `snapshot_archive.py` handles the archives that operators save and
restore. `file_system.py` and `files.py` are the port through which the data directory is read and written.
`layout.py` has the names in that directory.

The server handles disk faults as follows:

    disk full, write or sync error, read-only   This write and all later writes fail (B40). On the next start, the
                                                server reads the log, rewrites its last frame, and continues.
    no space for a local snapshot               The snapshot is abandoned, and the log grows until the next one.
    short write                                 The remaining bytes are written.
    torn write at the end of the log            It's truncated and reported. It was never acknowledged.
    corrupt entries or vote record              Startup fails with recovery instructions (B42).
    end of the log is lost                      Startup fails, because the log was durable past that point.
    missing segment                             Startup fails, unless a snapshot covers the log up to its end.
    older copy of the data                      Startup fails once the leader has reported the loss.
    missing log                                 Startup fails, because the votes were lost with it (B44).
    data from another server or cluster         Startup fails.
    newer format or unrecognized file           Startup fails.
    corrupt or truncated snapshot               It's reported, and an older snapshot plus the log is used instead.
                                                If that isn't possible, startup fails.
    corrupt or unwritable commit marker         The next start proceeds as it does after a crash.
    partially saved or received snapshot        It's removed. A received one is also reported.
"""
