"""Swarm runs as data, for both tiers of the simulator.

- `run_plan.py`: a plan and its steps
- `actions.py`: the tables in which a tier declares its actions
- `arguments.py`: the values that arguments and settings accept
- `plan_file.py`: plans as YAML files
"""
