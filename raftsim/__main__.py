"""Run the command-line interface with `python -m raftsim`."""

import sys

from raftsim.cli.main import main

if __name__ == "__main__":
    sys.exit(main())
