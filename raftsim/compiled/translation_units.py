"""Merges the C files that mypyc generates into a few translation units, which compile much faster.

Every file includes Python's headers and the declarations of all compiled modules, and a unit only parses those once.
In addition, the C compiler is told not to optimize cold functions, which are most of the code.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import Final

Function = tuple[str, str]  # the path of a Python source file, and the unqualified name of a function in it

UNIT_BYTES: Final = 1_500_000  # large enough to make the headers negligible, and small enough to keep all cores busy

_PROLOGUE: Final = """\
#ifdef __clang__
#define UNOPTIMIZED __attribute__((cold, optnone))
#else
#define UNOPTIMIZED __attribute__((cold, optimize("O0")))
#endif
"""
# The C function for a Python function or module body, or the wrapper through which Python calls it.
_DEFINITION: Final = re.compile(r"^\w.*\bCPy(?:Def|Py)_\w+\(.*\) \{\n(?:[^}\n].*\n|\n)*\}", re.MULTILINE)
# The arguments with which such a function adds itself to a traceback.
_ORIGIN: Final = re.compile(r'\("([^"]+\.py)", "([^"]+)", ')
# Support functions that run once, or that only interpreted code calls.
_COLD_SUPPORT: Final = (
    r"\w.*\bCPy(?:Exec|Init)\w+\(.*\)",  # initializes a module
    r"static .*\n\w+_(?:vtable_setup|new|init|vectorcall)\(.*\)",  # initializes a class, or calls its constructor
    r"static int\n.*PyObject \*value, void \*closure\)",  # sets an attribute
    r"static .*\n\w+_get__.*void \*closure\)",  # gets a private attribute
)
_ALWAYS_COLD: Final = re.compile(rf"^(?=(?:{'|'.join(_COLD_SUPPORT)})\n\{{)", re.MULTILINE)


def merge_modules(files: Sequence[Path], hot_functions: Collection[Function], directory: Path) -> list[Path]:
    """Merge the C files of modules into units in `directory`, and return the paths of the units."""
    units = []
    for number, group in enumerate(_groups(files)):
        code = "".join(file.read_text(encoding="utf-8") for file in group)
        unit = directory / f"modules-{number}.c"
        unit.write_text(_PROLOGUE + with_cold_marks(code, hot_functions), encoding="utf-8")
        units.append(unit)
    return units


def merge_shims(files: Sequence[Path], unit: Path) -> None:
    """Merge shims into `unit`. Their modules must be in the same package, so that their entry points differ.

    A shim is the small extension module that Python imports to get a compiled module from the shared library.
    """
    # Every shim also defines `PyInit___init__`, which only Windows needs.
    shims = (file.read_text(encoding="utf-8").replace("PyInit___init__", f"unused_{file.stem}") for file in files)
    unit.write_text("".join(shims), encoding="utf-8")


def with_cold_marks(code: str, hot_functions: Collection[Function]) -> str:
    """Return the C `code` with `UNOPTIMIZED` in front of each cold function.

    A function that isn't recognized stays optimized, so a change in mypyc's output can only slow the build down.
    """

    def mark_if_cold(definition: re.Match[str]) -> str:
        origin = _ORIGIN.search(definition[0])
        is_cold = origin is not None and origin.groups() not in hot_functions
        return f"UNOPTIMIZED {definition[0]}" if is_cold else definition[0]

    return _ALWAYS_COLD.sub("UNOPTIMIZED ", _DEFINITION.sub(mark_if_cold, code))


def _groups(files: Sequence[Path]) -> Iterator[list[Path]]:
    """Split `files` into consecutive groups of about UNIT_BYTES."""
    group: list[Path] = []
    size = 0
    for file in files:
        group.append(file)
        size += file.stat().st_size
        if size >= UNIT_BYTES:
            yield group
            group, size = [], 0
    if group:
        yield group
