"""The handlers of the operator API, one module per subject. `raftsim.http.routes` maps paths to them."""
