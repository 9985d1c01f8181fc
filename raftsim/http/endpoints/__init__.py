"""Handlers for the operator API, grouped into modules by topic. `raftsim.http.routes` maps paths to them."""
