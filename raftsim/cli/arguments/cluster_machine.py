"""The `-machine` option of the commands that create a local cluster."""

from raftsim.agent import ConfigError
from raftsim.agent.import_state_machine import absolute, import_state_machine
from raftsim.base.errors import BAD_INPUT, failing
from raftsim.cli.arguments.machine_arguments import check_machine
from raftsim.local_cluster.cluster_spec import MACHINE


def custom_machine_settings(name: str) -> dict[str, str]:
    """Return the settings that make every server in a local cluster run this state machine.

    The state machine is imported here so that any error is raised immediately, as a Failure. Its path is made absolute
    so that the servers can find it from any directory.
    """
    if not name:
        return {}
    check_machine(name)
    with failing(ConfigError, code=BAD_INPUT):
        import_state_machine(name)
    return {MACHINE: absolute(name)}
