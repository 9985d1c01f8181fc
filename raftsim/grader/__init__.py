"""`raftsim test`: tests a user's Raft implementation in the same simulator as raftsim's own servers.

Loading an implementation:

- `contract.py`: the `Raft` class, with its `receive`, `timeout`, and `request` methods, and the `Node` that it calls
- `implementation.py`: loads the class from a file, after which `trial_runs.py` probes it with fault-free runs
- `feature_declaration.py`: reads the optional features that it declares, and draws its settings
- `state_facts.py` and `message_forms.py`: read its term, role, vote, commit index, log, and messages
- `program.py` and `program_process.py`: wrap a program written in another language as a `Raft` class
- `lab/` and `go/`: build such a program from an MIT lab solution
- `libraries/`: fetch a production Raft library, and build its adapter
- `templates/`: the starter files that `raftsim test -new` writes

Simulating one seed:

- `run.py`: the phases of a run
- `faults.py`: the faults, which `fault_schedules.py` draws, and `fault_injector.py` and `stale_messages.py` inject
- `liveness.py`: checks that the cluster recovers after the faults
- `message_storms.py`: ends a run early if the servers keep exchanging messages without making progress
- `host.py`: a simulated machine that runs the implementation, with shared state in `cluster.py`
- `client_commands.py`: the client commands and the state machine
- `state_events.py`: turns the implementation's state changes into trace events
- `own_votes.py`: when a candidate's vote for itself becomes binding
- `rules.py`: the invariants that are checked, and the facts (such as the term or the log) that each one needs
- `feature_invariants.py`: the invariants for membership changes and reads
- `call_limit.py`: interrupts calls that don't return
- `features/`: what an implementation can opt in to, such as membership changes, reads, and ordered connections

Producing a result:

- `grading.py`: runs seeds until one fails, using `sweep_subject.py` to spread them over several processes
- `shortest_run.py`: removes the faults that aren't needed to reproduce a failure, and records the run
- `clues.py`: picks the lines that explain a failure, from the calls in `call_journal.py` and from `source_files.py`
- `next_steps.py`: recognizes an unfinished implementation, and `out_of_scope.py` lists what a pass doesn't cover
- `failure_page.py`: writes the HTML report for the failure
- `findings/`: runs every seed instead, and reports each distinct failure
- `browser_editor.py`: does all of this for the web UI's editor

`check_file.py` implements `raftsim judge`, using `check_trace.py` for a trace and `check_history.py` for a history.
"""
