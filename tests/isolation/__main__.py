"""Usage: python -m tests.isolation COMMAND [ARGUMENT...]

Run a command as it would run on an operator's machine, and fail if it disturbs anything there. A demo is running, and
the product and proxy variables point to a decoy. More decoys hold the default ports instead of the demo, because they
notice even a read.
"""

import sys

from tests.isolation.guarded_run import DEFAULT_PORTS, run_guarded

if __name__ == "__main__":
    if not sys.argv[1:]:
        sys.exit(__doc__)
    exit_code, violations = run_guarded(sys.argv[1:], DEFAULT_PORTS)
    for violation in violations:
        sys.stderr.write(f"Not isolated: {violation}\n")
    sys.exit(exit_code or int(bool(violations)))
