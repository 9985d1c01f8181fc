"""Generated C files are merged in order, and only cold functions lose their optimization."""

from pathlib import Path

import pytest

from raftsim.compiled import translation_units
from raftsim.compiled.hot_functions import find_hot_functions
from raftsim.compiled.training_run import Workload
from raftsim.compiled.translation_units import merge_modules, merge_shims, with_cold_marks

HOT = {("raftsim/sim/host.py", "turn")}


def definition(name: str, file: str = "raftsim/sim/host.py") -> str:
    return (
        f"char CPyDef_host___{name}(PyObject *cpy_r_self) {{\n    if (failed) {{\n"
        f'        CPy_AddTraceback("{file}", "{name}", 7, globals);\n    }}\nCPyL1: ;\n\n    return 1;\n}}\n'
    )


@pytest.mark.parametrize(
    "code",
    [
        definition("wipe"),
        definition("turn", "raftsim/server/node.py"),
        "static int CPyExec_raftsim___sim___host__impl(PyObject *module)\n{\n}\n",
        "static PyObject *\nhost___Host_get__rng(HostObject *self, void *closure)\n{\n}\n",
        "static int\nhost___Host_set_life(HostObject *self, PyObject *value, void *closure)\n{\n}\n",
    ],
)
def test_cold_function_is_marked(code: str) -> None:
    hot = definition("turn")
    assert with_cold_marks(hot + code + hot, HOT) == f"{hot}UNOPTIMIZED {code}{hot}"


@pytest.mark.parametrize(
    "code",
    [
        "char CPyDef_host___without_a_traceback(PyObject *cpy_r_self) {\n    return 1;\n}\n",
        "PyObject *CPyDef_host___Host(PyObject *cpy_r_info);\n",
        "static PyObject *\nhost___Host_get_life(HostObject *self, void *closure)\n{\n}\n",
    ],
)
def test_other_code_stays_optimized(code: str) -> None:
    assert with_cold_marks(code + definition("wipe"), HOT) == f"{code}UNOPTIMIZED {definition('wipe')}"


def test_every_module_is_in_one_unit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(translation_units, "UNIT_BYTES", 10)
    files = [tmp_path / f"{name}.c" for name in "abc"]
    for file in files:
        file.write_text(f"int {file.stem};\n")
    units = merge_modules(files, HOT, tmp_path)
    assert [unit.read_text().partition("#endif\n")[2] for unit in units] == ["int a;\nint b;\n", "int c;\n"]


def test_merged_shims_define_no_function_twice(tmp_path: Path) -> None:
    files = [tmp_path / "host.c", tmp_path / "disk.c"]
    for file in files:
        file.write_text(f"PyInit_{file.stem} PyInit___init__ ")
    merge_shims(files, tmp_path / "unit.c")
    names = (tmp_path / "unit.c").read_text().split()
    assert len(set(names)) == 4
    assert {"PyInit_host", "PyInit_disk"} < set(names)


@pytest.mark.integration
def test_event_loop_is_hot_and_setup_is_not() -> None:
    hot_functions = find_hot_functions(Workload(seeds=1, storm_s=1.0, quiet_s=1.0, explored_states=10))
    assert hot_functions >= HOT
    assert ("raftsim/sim/world.py", "__init__") not in hot_functions
