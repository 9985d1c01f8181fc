"""`raftsim drill`: breaks a local cluster and grades your repair."""
