"""`raftsim completion`: prints a shell completion script."""

from typing import Final

import click

from raftsim.cli.arguments.go_style_options import command

_SCRIPTS: Final = {
    "bash": "complete -o default -C raftsim raftsim",
    "zsh": "autoload -U +X bashcompinit && bashcompinit\ncomplete -o default -C raftsim raftsim",
    "fish": """\
function __raftsim_complete
    set -lx COMP_LINE (commandline -cp)
    raftsim
end
complete -c raftsim -a '(__raftsim_complete)'""",
}


@command(
    "completion",
    ("Enable completion in the current bash session", 'eval "$(raftsim completion bash)"'),
    ("Enable completion permanently in fish", "raftsim completion fish > ~/.config/fish/completions/raftsim.fish"),
)
@click.argument("shell", metavar="bash|zsh|fish", type=click.Choice(tuple(_SCRIPTS)))
def completion(*, shell: str) -> None:
    """Print a shell completion script.

    The script completes commands, options, scenarios, mutants, and server names.
    """
    print(_SCRIPTS[shell])
