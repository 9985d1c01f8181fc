"""`raftsim var lock`: run a job that ends before the lock's next holder can start.

- `locked_command.py` acquires, renews, and releases the lock.
- `supervisor.py` is a separate process that runs the job and enforces the lease deadline.
- `messages.py` has what those two processes send each other.
"""
