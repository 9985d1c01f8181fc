"""Run a command under emulation of another system, with a Mac's open file limit and temporary directory."""

import os
import resource
import signal
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.systems import SYSTEMS, imitating

if len(sys.argv) < 3 or sys.argv[1] not in SYSTEMS:
    sys.exit(f"usage: python -m tests.systems {'|'.join(SYSTEMS)} COMMAND...")

resource.setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C is for the command
with TemporaryDirectory(prefix="", ignore_cleanup_errors=True) as folder:
    Path(folder, "p").mkdir()
    Path(folder, "t").symlink_to("p")  # as /var is a link to /private/var
    code = subprocess.call(sys.argv[2:], env=os.environ | imitating(sys.argv[1]) | {"TMPDIR": f"{folder}/t"})
sys.exit(code)
