"""Support the real products that raftsim runs, queries, and emulates.

No code outside this package checks a product's name. `registry.py` lists the products, and each one has a directory
with these files:

- `facts.py` defines `FACTS`: names, behavior, and operator commands. It's the only file that's always loaded.
- `endpoints.py` lists the API paths that the other files use.
- `node.py` defines `NODE`, the class that runs a server in a local cluster (see `registered_node.py`).
- `find.py` defines `FINDER`, which recognizes a server and reads its CLI's environment variables (see `finder.py`).
- `observe.py` defines `OBSERVER`, which queries one running server (see `observer.py`).
- `output.py` defines `READER`, which parses saved output (see `output_reader.py`).
- `logs.toml` contains log message patterns and the advice that goes with them (see `log_tables.py`).

Saved output passes through `terminal_text.py`, then the readers, and finally `merge_outputs.py`.

`hashicorp/` contains code that several products share. `raftsim/` describes raftsim's own servers, which only need
facts, an observer, and a reader.

The entry points for other packages are `registry.py`, `programs.py`, `find_cluster.py`, `survey.py`, `read_output.py`,
and `log_tables.py`. Observers return the types in `observation.py`, and readers those in `observed_cluster.py`.
"""
