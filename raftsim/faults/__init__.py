"""The fault model, which scenarios, the swarm, the shrinker, the grader, the fixtures, and local clusters share.

- `fault.py`: the base classes
- `parameters.py`: the types of a fault's parameters, from which parsers and schemas are derived
- `kinds/`: the faults, and the primitives that each one needs from a world
- `catalog.py`: every fault in `kinds/`, by name
- `table.py`: injects and clears faults, and tracks the active ones
- `index.py`: finds active faults by class and location
- `request_menu.py`: the faults that strike one request of a client, which combine these with a lost or late message
- `interception.py`: aims one of those at a method and a path, for the `intercept` step
- `partition_shapes.py`: the links that each kind of partition cuts

ARCHITECTURE.md explains how to add a fault.

A fault is a frozen dataclass with its name, aliases, parameters, and precondition, and the code that injects and clears
it. It acts through primitives, which are the methods of a small protocol. `Simulation`, `World`, `AgentWorld`,
`LocalFaults`, and `LiveFaults` implement them. `scenario/model/effect_monitor.py` checks that a fault took effect.

A fault that only one tool can inject, such as those in `grader/simulating/host_faults.py`, stays with that tool and out
of the catalog. `hold`, `readdress`, and `peers_json` are ordinary steps, because a script drives them and they have
nothing to clear.
"""
