"""raftsim's own flags take a number of seconds, but those that Nomad also has need a unit."""

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config import load
from raftsim.cli.arguments.scenario_arguments import duration_option
from raftsim.cli.commands.agent import sources


@pytest.mark.parametrize(("text", "seconds"), [("90", 90), ("0.5", 0.5), ("1m30s", 90)])
def test_number_is_in_seconds(tmp_path, text, seconds):
    assert duration_option("storm", text) == seconds
    assert agent_config(tmp_path, bootstrap_wait=text).bootstrap_wait_s == seconds


def test_nomads_flag_needs_a_unit(tmp_path):
    with pytest.raises(ConfigError, match="not a valid duration"):
        agent_config(tmp_path, retry_interval="5")


def agent_config(directory, **values):
    return load(*sources((), {"data_dir": str(directory), **values}), dev=True, nomad=False)
