"""Support the real products that raftsim runs, queries, and emulates.

No code outside this package checks a product's name. `registry.py` lists the products, and each one has a directory
with these files:

- `facts.py` defines `FACTS`: names, behavior, and operator commands. It's the only file that's always loaded.
- `endpoints.py` lists the API paths that the other files use.
- `node.py` defines `NODE`, the class that runs a server in a local cluster (see `registered_node.py`).
- `find.py` defines `FINDER`, which recognizes a server and reads its CLI's environment variables (see `finder.py`).
- `observe.py` defines `OBSERVER`, which queries one running server (see `observer.py`).
- `output.py` defines `READER`, which parses saved output (see `output_reader.py`).
- `logs.toml` recognizes its logs and their Raft events (see `log_tables.py`).
- `catalog/` has its log messages, their causes, and the repairs.

Saved output passes through `terminal_text.py`, then the readers, and finally `merge_outputs.py`.

`hashicorp/` contains code that several products share. `raftsim/` describes raftsim's own servers, which only need
facts, an observer, and a reader.

The entry points for other packages are `registry.py`, `programs.py`, `find_cluster.py`, `survey.py`, `read_output.py`,
and `log_tables.py`. Observers return the types in `observation.py`, and readers those in `observed_cluster.py`.

To add a product, add its name to `REAL_PRODUCTS` in `registry.py`, and name its directory after its title in lowercase.
`etcd/` is a complete example, and `openbao/` shows how little a fork needs. `tests/products/test_registry.py` checks
that every part exists.

- If two products respond alike, the lower `probe_order` is tried first. The later product in the registry wins a tie
  between readers.
- Leave `verified_on` empty until you've checked the procedures on real servers. Until then, `plan` never calls a plan
  safe.
- For a fork, set `fork_of`. Its saved output and logs are then told apart from the original's by a command line or by a
  line with its log signature.
"""
