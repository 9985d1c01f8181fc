"""Run the catch-up benchmark."""

import sys

from benchmarks.catch_up.matrix import main
from benchmarks.options import run

if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
