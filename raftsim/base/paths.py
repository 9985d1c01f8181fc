"""Interprets paths that users type."""

import os.path


def expand_home(path: str) -> str:
    """Expand `~` in a path. Shells do this for `-config ~/a.hcl`, but not for `-config=~/a.hcl` or inside files.

    A path that exists as written is left alone, because earlier versions created directories literally named `~`.
    """
    return path if os.path.exists(path) else os.path.expanduser(path)
