"""`raftsim test`: judges a Raft implementation of the user, in the same simulation as raftsim's own servers.

The contract is in `implementation.py`: a class `Raft` with the methods `receive`, `timeout` and `request`, and the
object `node` that it is given. An implementation in another language is a class with the same methods, too.

- `implementation.py`: loads the class from a file, finds out which facts it shows, and which rules these allow to check
- `user_host.py`: a simulated machine with an implementation on it, in place of `sim/host.py`
- `cluster.py`: the settings that all machines share, the commands of clients, the state machine that answers them, and
  the events that report how the state of an implementation changes
- `state_facts.py`: reads term, role, vote, commit index and log, and recognises the messages of Figure 2 of the paper
- `user_run.py`: draws the faults of a run from its seed, and plays the run
- `shortest_run.py`: leaves out faults that a failure does not need, and records the run
- `judgement.py`: plays seeds until one fails, and has the result; it does so for the editor on the page, too
- `program.py`: a program in another language behind such a class, with a limit for the time of each call
- `lab.py`, `go/`: make such a program of a solution of the MIT lab
- `templates/`: the files that `raftsim test -new` writes
"""
