"""An agent's ACL settings, and the reset file that lets an operator bootstrap ACLs again."""

import logging
from typing import Final

from raftsim.agent import ConfigError
from raftsim.agent.config import AgentConfig
from raftsim.agent.server_files import read_file
from raftsim.http.go_values import parse_uint
from raftsim.machine.acl_permissions import GrantsCache
from raftsim.server.storage.file_system import FileSystem

RESET_FILE: Final = "acl-bootstrap-reset"  # in the server subdirectory of the data directory
_MAX_RESET_BYTES: Final = 64

_acl_logger: Final = logging.getLogger("raftsim.acl")


class Acl:
    def __init__(self, config: AgentConfig, files: FileSystem) -> None:
        self.owner = config.owner
        self.min_ttl_ns = round(config.acl_min_ttl_s * 1e9)
        self.max_ttl_ns = round(config.acl_max_ttl_s * 1e9)
        self.grants_cache: GrantsCache = {}
        self._path = config.server_dir / RESET_FILE
        self._files = files

    def reset_index(self) -> int:
        """Return the index in the reset file, or 0 if the file is missing or doesn't contain a number."""
        try:
            content = read_file(self._path, _MAX_RESET_BYTES, self._files)
        except ConfigError as error:
            _acl_logger.error("can't read %s", error)
            return 0
        index = 0 if content is None else parse_uint(content.decode("ascii", "replace").strip())
        if isinstance(index, str):
            _acl_logger.error("%s must contain only the reset index", self._path)
            return 0
        return index
