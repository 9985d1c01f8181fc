"""`raftsim plan -on`: rehearses a plan's runbook on real local servers, and compares the result with the prediction.

- `programs.py` finds the product's server and CLI, and `obstacles.py` decides whether they can rehearse the plan.
- `local_model.py` chooses the local servers' names and IDs, and rewrites the model to describe those servers.
- `servers.py` operates and observes the servers, and `initial_state.py` gives them the model's roles.
- `rehearse.py` goes through the plan's steps, while `writer.py` measures write downtime.
- `runbook_operator.py` carries out each step's instructions, and `shell.py` runs their commands.
- `compare.py` finds the differences from `predictions.py`. `results.py` defines the data that is returned.
"""
