"""`raftsim test`: tests a user's Raft implementation in the same simulator as raftsim's own servers.

Loading an implementation:

- `contract.py`: the class `Raft`, with the methods `receive`, `timeout`, and `request`, and the `Node` that it calls
- `implementation.py`: loads the class from a file; `trial_runs.py` then probes it with fault-free runs
- `state_facts.py` and `message_forms.py`: read its term, role, vote, commit index, log, and messages
- `program.py` and `program_process.py`: present a program in another language as such a class
- `lab.py` and `go/`: build such a program from a solution to the MIT lab
- `templates/`: the files that `raftsim test -new` writes

Simulating one seed:

- `run.py`: the phases of a run; `faults.py` draws and injects its faults
- `host.py`: a simulated machine that runs the implementation; `cluster.py` has the state that the machines share
- `client_commands.py`: the clients' commands and the state machine
- `state_events.py`: turns the implementation's state changes into trace events
- `rules.py`: the invariants that are checked, and the facts that each one needs
- `call_limit.py`: interrupts calls that don't return

Producing a result:

- `judgement.py`: runs seeds until one fails; `sweep_subject.py` lets several processes run them
- `shortest_run.py`: removes the faults that a failure doesn't need, and records the run
- `failure_page.py`: writes the page that shows the failure
- `browser_editor.py`: does all of this for the web UI's editor

`judge_file.py` implements `raftsim judge`, which checks a recorded trace or history.
"""
