"""The real products that raftsim runs, queries, and emulates."""
