"""`raftsim twin`: writes a scenario file that models a real cluster, as `products/` observes it."""
