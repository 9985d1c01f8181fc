"""Loads a user's Raft implementation, and defines how raftsim calls it and reads its state.

- `contract.py`: the `Raft` class, with its `receive`, `timeout`, and `request` methods, and the `Node` that it calls
- `client_commands.py`: the client commands and the state machine
- `implementation.py`: loads the class from a file
- `feature_declaration.py`: reads the optional features that it declares, and draws its settings
- `state_facts.py` and `message_forms.py`: read its term, role, vote, commit index, log, and messages
- `program.py` and `program_process.py`: wrap a program written in another language as a `Raft` class
- `call_limit.py`: interrupts calls that don't return
"""
