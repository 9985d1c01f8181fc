"""`raftsim drill`: break a local cluster and grade the repair."""
