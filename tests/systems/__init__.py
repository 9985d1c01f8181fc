"""Imitates macOS and Windows on Linux: python -m tests.systems macos pytest tests/agent

The command is any that is written in Python. `imitation/sitecustomize.py` says what is imitated.
"""

import os
from pathlib import Path

SYSTEMS = ("macos", "windows")


def imitating(system: str) -> dict[str, str]:
    """The environment variables with which Python processes, and all that they start, imitate this system."""
    folders = [str(Path(__file__).with_name("imitation")), *filter(None, [os.environ.get("PYTHONPATH")])]
    variables = {"IMITATED_SYSTEM": system, "PYTHONPATH": os.pathsep.join(folders)}
    return variables | ({"PYTHONWARNDEFAULTENCODING": "1"} if system == "windows" else {})
