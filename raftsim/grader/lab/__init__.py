"""`raftsim test -lab`: builds and runs a solution to the MIT 6.5840 (6.824) Raft lab. The Go code is in `../go/`.

- `layout.py`: finds the solution's files, its import path, and the year of its lab
- `hooks.py`: inserts calls to raftsim into copies of those files
- `toolchain.py`: finds Go and patches its runtime
- `go_build.py`: builds the program
- `server_process.py`: runs the program as one server in the simulator
- `checks.py`: runs the program as a whole cluster, under the same conditions and limits as the lab's tests
"""

from raftsim.grader.lab.go_build import build
from raftsim.grader.lab.server_process import LabServer

__all__ = ["LabServer", "build"]
