"""`raftsim shim`: installs a stand-in `nomad` executable for test suites that expect one."""

import os
import shlex
from pathlib import Path
from typing import Final

import click

from raftsim import __version__
from raftsim.base.derived_files import FileKind
from raftsim.base.errors import Failure
from raftsim.base.system import RUN_MODULE
from raftsim.cli.arguments.go_style_options import command

NOMAD: Final = "2.0.6-dev"  # the Nomad version whose operator API raftsim matches

_SCRIPT: Final = """\
#!/bin/sh
# Written by 'raftsim shim': runs raftsim instead of nomad.
case "${{1-}}" in
agent) shift; exec {raftsim} agent -nomad "$@" ;;
version | -v | -version | --version) echo 'Nomad v{nomad} (raftsim v{version})' ;;
*) exec {raftsim} "$@" ;;
esac
"""
_STAND_IN: Final = FileKind("stand-in", b"#!/bin/sh\n# Written by 'raftsim shim'")


@command(
    "shim", ("Run a Nomad client's test suite against raftsim", 'raftsim shim bin && PATH="$PWD/bin:$PATH" pytest')
)
@click.argument("directory", metavar="DIR", type=Path)
def shim(*, directory: Path) -> None:
    """Install a stand-in nomad binary in DIR.

    DIR is created if it doesn't exist. The stand-in runs raftsim commands and accepts configurations written for Nomad.
    Its agents default to Raft protocol 3 and only warn about unknown keys. An existing file is only overwritten if
    'raftsim shim' created it.
    """
    path = directory / "nomad"
    command = shlex.join([*RUN_MODULE, "raftsim"])
    try:
        directory.mkdir(parents=True, exist_ok=True)
        if path.exists() and not _STAND_IN.is_at(path):
            raise Failure(f"{path} already exists and wasn't created by raftsim")
        temp_path = path.with_name(f".nomad-{os.getpid()}")
        _STAND_IN.write(temp_path, _SCRIPT.format(raftsim=command, nomad=NOMAD, version=__version__))
        temp_path.chmod(0o755)
        temp_path.replace(path)
    except OSError as error:
        raise Failure(f"{error.filename or path}: {error.strerror}") from error
    print(path)
