"""Checks traces against etcd's TLA+ specification of Raft, with the model checker TLC.

RAFTSIM_TLA_TOOLS is a directory with TLC and its modules (*.jar), and etcd's etcdraft.tla and Traceetcdraft.tla.
"""

import os
import re
import subprocess
from pathlib import Path

from raftsim.base.data_files import bundled_directory
from raftsim.trace.export import etcd_tla
from raftsim.trace.file import TraceReader
from raftsim.trace.server_names import Names

TOOLS = os.environ.get("RAFTSIM_TLA_TOOLS", "")
JAVA = ("java", "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", "*")
_VERDICT = re.compile(r'"The run (conforms|differs in event (\d+))\."')


def lay_out(directory: Path) -> None:
    """Put the files that TLC needs into `directory`."""
    tools, own = Path(TOOLS).resolve(), bundled_directory("docs") / "tla"
    for file in (*tools.rglob("*.jar"), *tools.rglob("*etcdraft.tla"), *own.iterdir()):
        if not (directory / file.name).exists():
            (directory / file.name).symlink_to(file)


def environment(directory: Path) -> dict[str, str]:
    """The environment for Java, with a home directory in which TLC is told not to report its use to a server."""
    (directory / ".tlaplus").mkdir(exist_ok=True)
    (directory / ".tlaplus" / "esc.txt").write_text("NO_STATISTICS")
    return {**os.environ, "JAVA_TOOL_OPTIONS": f"-Duser.home={directory}"}


def difference(trace: Path, directory: Path) -> int | None:
    """The first event that the specification does not allow. Uses `directory` for its files."""
    with TraceReader(str(trace)) as records:
        lines = [line + "\n" for line in etcd_tla.lines(records, Names.of(str(trace)))]
    (directory / "trace.ndjson").write_text("".join(lines))
    lay_out(directory)
    done = subprocess.run(
        [*JAVA, "tlc2.TLC", "-noGenerateSpecTE", "-config", "raftsim.cfg", "raftsim.tla"],
        cwd=directory,
        env={**environment(directory), "JSON": "trace.ndjson"},
        capture_output=True,
        text=True,
        check=False,
    )
    verdict = _VERDICT.search(done.stdout)
    assert verdict is not None, done.stdout + done.stderr
    assert (done.returncode == 0) == (verdict[2] is None), done.stdout
    return None if verdict[2] is None else int(verdict[2])
