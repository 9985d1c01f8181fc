"""`raftsim test`: tests a user's Raft implementation in the same simulator as raftsim's own servers.

Each package imports only the packages before it in this list.

- `loading/`: the contract, and how a Python class or an external program becomes an `Implementation`
- `invariants/`: what an implementation is checked against
- `lab/`: builds a program from an MIT lab solution and the Go code in `go/`
- `progress/`: models a cluster's state, to decide whether it should make progress and what blocks it
- `libraries/`: fetches a production Raft library, and builds its adapter
- `simulating/`: runs one seed
- `results/`: runs seeds until one fails, then shrinks and explains that run
- `findings/`: runs every seed instead, and reports each distinct failure

`templates/` has the starter files that `raftsim test -new` writes.

The grader's plans are typed, and count time in election timeouts. `results/plan_conversion.py` converts them for the
swarm's shrinker. `simulating/draws.py` and the Go adapters key their draws by time.
"""
