"""Real clusters as their tools describe them, and twins: scenario files of them.

- `observed_cluster.py`: the members of a cluster, merged from several outputs
- `read_output.py`: recognizes an output by its content, and reads JSON, tables and text
- `twin_scenario.py`: writes the scenario file; `cluster_verdict.py` says in one line what is wrong with the cluster
"""
