"""Every fault in `kinds/`. Steps, schemas, menus, and the manual's tables are derived from this catalog."""

from importlib import import_module
from inspect import isabstract
from pkgutil import iter_modules
from typing import Any, Final

from raftsim.faults import kinds
from raftsim.faults.fault import AnyFault, Fault, ServerFault
from raftsim.faults.kinds.disks import DiskFault


def _find_classes() -> dict[str, type[AnyFault]]:
    """Return the named classes. Seeds choose from them, so they're sorted by module and then by definition."""
    classes: dict[str, type[AnyFault]] = {}
    for module_name in sorted(module.name for module in iter_modules(kinds.__path__, f"{kinds.__name__}.")):
        for value in vars(import_module(module_name)).values():
            is_fault = isinstance(value, type) and issubclass(value, Fault)
            if is_fault and value.__module__ == module_name and "name" in vars(value):
                if value.name in classes:
                    raise TypeError(f"two faults are named {value.name!r}")
                classes[value.name] = value
    return classes


_CLASSES: Final = _find_classes()

FAULTS: Final = {name: kind for name, kind in _CLASSES.items() if not isabstract(kind)}
FAMILIES: Final = {name: kind for name, kind in _CLASSES.items() if kind.family is kind}
SERVER_FAULTS: Final[dict[str, type[ServerFault[Any]]]] = {
    name: kind for name, kind in FAULTS.items() if issubclass(kind, ServerFault)
}
STEP_FAULTS: Final = {name: kind for name, kind in SERVER_FAULTS.items() if kind.has_step}
BACKGROUND_FAULTS: Final = {name: kind for name, kind in FAULTS.items() if kind.in_background}
DISK_FAULTS: Final = {kind.key(): kind for kind in FAULTS.values() if issubclass(kind, DiskFault)}
ALIASES: Final = {alias: name for name, kind in FAULTS.items() for alias in kind.aliases}
