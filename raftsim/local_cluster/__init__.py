"""Local clusters of real server processes. `local_cluster.py` starts and stops their nodes and breaks them."""
