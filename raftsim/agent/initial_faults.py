"""Read faults.json at startup. It holds previously injected faults, and settings that have no configuration key.

Scenarios and drills write this file for servers that run with `-faults`. Operators don't need it. It can also
specify `leadership_log` and `interceptions`, which a request can't, because the server writes to those paths.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

from raftsim.agent import ConfigError
from raftsim.agent.formats.document import MAX_FILE_BYTES
from raftsim.agent.server_files import FAULTS
from raftsim.base.input.nesting import load_json
from raftsim.base.input.size import within_size
from raftsim.base.quoting import quoted
from raftsim.network.faults import Faults
from raftsim.network.interception_files import InterceptionFiles
from raftsim.network.leadership_log import LeadershipLog
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.storage.file_system import FileSystem


def read_initial_faults(
    server_dir: Path, settings: Settings, node_settings: NodeSettings, files: FileSystem
) -> tuple[Faults, Settings, NodeSettings]:
    """Return the faults and settings to start with.

    Must be called from a running event loop. Raises ConfigError if the file is malformed.
    """
    path = server_dir / FAULTS
    faults = Faults()
    try:
        document = load_json(within_size(files.read(path, MAX_FILE_BYTES + 1), MAX_FILE_BYTES))
        overrides = document.pop("settings", {})
        settings = _with_overrides(settings, overrides)
        node_settings = _with_overrides(node_settings, overrides)
        if (log_path := document.pop("leadership_log", None)) is not None:
            with suppress(OSError):  # The cluster's directory may have moved. The faults still apply.
                faults.record_leadership(LeadershipLog(Path(log_path)))
        if (directory := document.pop("interceptions", None)) is not None:
            faults.interceptions = InterceptionFiles(Path(directory))
        # `raftsim cluster` keeps two keys of its own in the file.
        faults.change({key: value for key, value in document.items() if key not in ("boot", "unsent")})
    except FileNotFoundError:
        pass
    except (OSError, ValueError, TypeError, AttributeError) as error:
        raise ConfigError(f"{path}: {error}") from None
    return faults, settings, node_settings


def _with_overrides[T: (Settings, NodeSettings)](settings: T, overrides: Mapping[str, Any]) -> T:
    changes = {field.name: overrides[field.name] for field in fields(settings) if field.name in overrides}
    for name, value in changes.items():
        if not isinstance(value, int | float):
            raise ValueError(f"{name} must be a number or a boolean, got {quoted(value)}")
    return replace(settings, **changes)
