"""Simulated users, and checks of everything that they observe. Start with `oracle.py`.

Instead of searching for a linearization, the oracle verifies the one that the committed log proposes. Every response
must match a state that was current during its request, and every change between two states must be one that a user
requested. The log is replayed with the servers' own state machine, so the second rule is what finds bugs in that code.

- What happened: `replay.py` computes states, `ledger.py` has one history's states, `server_run.py` follows one server
  process, and `truth.py` finds the states that a request may observe. `deliveries.py` knows who reached whom.
- Checks: `results.py` has their names. `variable_checks.py`, `operator_checks.py`, `status_checks.py`, `archives.py`,
  and `http_checks.py` check each response. `audit.py` compares the changes with the requests in `writes.py`, and
  `membership_audit.py` compares the configurations with those in `member_requests.py`. `index_audit.py` compares a
  history's indexes with its predecessor's.
- Users: `users.py` generates and validates their descriptions, and `user.py` is their base class. `variable_users.py`,
  `lock_user.py`, `watchers.py`, `remote_user.py`, and `operator_users.py` have the programs.
- HTTP: `http_api.py` sends requests, `request_style.py` varies their encoding, and `reply.py` has the result.
"""
