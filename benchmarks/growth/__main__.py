"""Run the growth benchmark."""

import sys

from benchmarks.growth.command import main
from benchmarks.options import run

if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
