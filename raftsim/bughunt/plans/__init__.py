"""Swarm runs as data, for both tiers of the simulator.

- `run_plan.py`: a plan and its steps
- `actions.py`: the tables in which a tier declares its actions
- `arguments.py`: the values that arguments and settings accept
- `plan_file.py`: plans as YAML files

A `RunPlan` is a setup and timed steps, generated before anything runs. Each tier has one `execute`, which search,
replay, and `shrink/plan_shrinker.py` all reach through `single_run/plan_runner.py`. Correct servers must pass any
subset of a plan that the tier's `validate` accepts.

Plans use the draws in `sim/keyed_random.py`, so deleting a step doesn't change later latencies or timeouts. Scenarios
in the protocol tier use sequential generators. Their steps have no fixed times, so keying by time would gain little.
"""
