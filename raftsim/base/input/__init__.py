"""Limits for everything that users supply: files, pipes, archives, and option values.

- `size.py` reads a limited number of bytes.
- `nesting.py` checks the depth of JSON and TOML before they are parsed.
- `yaml_values.py` counts the values in YAML before it's parsed.
- `expansion.py` limits the work that compressed data can cause.
- `error_list.py` limits the errors that a validator reports.
- `registry.py` lists the readers, so that they're all tested with generated input.
"""


class LimitExceeded(ValueError):
    """Raised when input exceeds a limit. The message states the limit, but not the filename."""
