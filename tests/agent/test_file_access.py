"""The agent uses files only through the file system port, so that a simulated agent never reaches the real disk."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import raftsim

PACKAGE = Path(raftsim.__file__).parent
# Each exception is a module, what it uses, and the reason.
ALLOWED = {
    "agent/address_templates.py": ({"exists", "read_text"}, "reads the host's network interfaces from /proc"),
    "agent/import_state_machine.py": ({"spec_from_file_location"}, "imports Python code"),
    "agent/main.py": ({"tempfile"}, "creates the temporary data directory for -dev"),
    "agent/output_files.py": ({"mkdir", "open", "os.replace"}, "writes the log file, which is only output"),
    "agent/pickled_factory.py": ({"isfile", "read_bytes"}, "finds the Python files that a replay must import"),
    "agent/verdict_process.py": ({"FileIO"}, "reads a pipe from a child process"),
}
STORAGE = ("data_dir.py", "identity.py", "inspection.py", "quorum_recovery.py")

MODULES = {"fileinput", "glob", "shutil", "tempfile"}
NAMES = {"OsDirectory", "OsFile", "OsFileSystem", "OS_FILES", "FileIO", "FileHandler", "spec_from_file_location"}
CALLS = re.compile(
    r"open|exists|is_?(dir|file)|l?stat|(read|write)_(bytes|text)|(iter|list|scan|mk|rm)dir|makedirs|r?glob|walk|"
    r"touch|unlink|rename|chmod|(sym|hard)link(_to)?|readlink|getsize"
)
OS_CALLS = {"os.remove", "os.replace", "os.link", "os.truncate", "os.access"}
NOT_PATHS = {"files", "self._files", "DataDir", "Wal", "self._followers"}
REAL_BY_DEFAULT = {"DataDir.open", "inspect", "read_all", "read_layers"}


def direct_access(source: str) -> Iterator[str]:
    """Yield the names through which `source` bypasses the port. An argument may default to the real file system."""
    nodes = list(ast.walk(ast.parse(source)))
    signatures = [node for node in nodes if isinstance(node, ast.arguments)]
    defaults = [default for node in signatures for default in (*node.defaults, *node.kw_defaults)]
    defaults += [node.value for node in nodes if isinstance(node, ast.AnnAssign) and node.simple]
    for node in nodes:
        match node:
            case ast.alias(name=name) | ast.ImportFrom(module=name) if name in MODULES:
                yield name
            case ast.ImportFrom(module="raftsim.server.storage.directory_lock"):
                yield "directory_lock"
            case ast.Name(id=name) | ast.Attribute(attr=name) if name in NAMES and node not in defaults:
                yield name
            case ast.Call():
                yield from direct_call(node)


def direct_call(call: ast.Call) -> Iterator[str]:
    function = ast.unparse(call.func)
    receiver, _, name = function.rpartition(".")
    arguments = [*call.args, *(keyword.value for keyword in call.keywords)]
    passes_port = any(ast.unparse(argument).endswith("files") for argument in arguments)
    if function in OS_CALLS or (function in REAL_BY_DEFAULT and not passes_port):
        yield function
    elif CALLS.fullmatch(name) and receiver not in NOT_PATHS:
        yield name


def test_only_listed_modules_bypass_the_port() -> None:
    paths = [*(PACKAGE / "agent").rglob("*.py"), *(PACKAGE / "server" / "storage" / name for name in STORAGE)]
    found = {path.relative_to(PACKAGE).as_posix(): set(direct_access(path.read_text("utf-8"))) for path in paths}
    expected = {module: names for module, (names, _reason) in ALLOWED.items()}
    assert {module: names for module, names in found.items() if names} == expected


@pytest.mark.parametrize(
    "source",
    [
        "open(path)",
        "(path / 'a').read_text()",
        "os.path.isdir(path)",
        "os.remove(path)",
        "import shutil",
        "from tempfile import mkdtemp",
        "from raftsim.server.storage.directory_lock import Lock",
        "OsDirectory(path)",
        "read_node_id(path, OS_FILES)",
        "inspect(path)",
    ],
)
def test_direct_access_is_detected(source: str) -> None:
    assert len(list(direct_access(source))) == 1
