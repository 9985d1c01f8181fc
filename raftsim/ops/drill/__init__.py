"""`raftsim drill`: break a local cluster and grade the repair.

`session.py` injects a scenario's faults and follows the repair, and `debrief.py` reports the result.
"""
