"""`raftsim why`: diagnoses a running cluster."""
