import sys

from benchmarks.isolation import isolate
from tests.search.command import main
from tests.search.searches import SEARCHES

if __name__ == "__main__":
    isolate()
    sys.exit(main(SEARCHES))
