"""`raftsim twin` writes a scenario file that models a real cluster, from what `products/` observed.

- `cluster_model.py` decides which servers the model has, and whether its membership is known.
- `scenario_names.py` gives the servers and zones names that scenario files accept.
- `twin_scenario.py` formats the file, and `model_summary.py` formats the report for the terminal.
- `measured_delay.py` derives the network latency from a raftsim status.
"""
