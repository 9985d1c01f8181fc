"""Rules that compare each response with what docs/explanation/guarantees.md promises to clients.

A broken promise rarely shows in a client history, because another client has to observe the harm in time. These rules
fail at the moment that a server breaks it.

- `client_rules.py`: follows every request, and passes it to the other modules. Start there.
- `received.py`: a request that a server is handling, and the base class of the other modules
- `check_names.py`: the names that failures are reported under
- `proposals.py`: a command is appended at most once, and never if it's refused
- `write_results.py`: check-and-set, sessions, and increasing indexes
- `reads.py`: linearizable, stale, and blocking reads
- `streams.py`: an event stream has no silent gaps
- `leases.py`: how long a lock lasts
- `membership_responses.py`: what a response to a change or a transfer means
- `waiting.py`: no request waits for something that has already happened

They decode commands and compute deadlines themselves, so that they don't share the servers' bugs.
"""
