"""Runs a program with two hash seeds. The outputs differ if the program depends on the order of a set."""

import os
import subprocess
import sys


def outputs(program: str) -> list[list[str]]:
    """The lines that `program` prints, for each of two values of PYTHONHASHSEED."""
    return [
        subprocess.run(
            [sys.executable, "-c", program],
            env={**os.environ, "PYTHONHASHSEED": hash_seed},
            capture_output=True,
            text=True,
            check=True,
        ).stdout.splitlines()
        for hash_seed in ("1", "2")
    ]
