"""The environment that a runbook's commands run in."""

from dataclasses import replace

import pytest

from raftsim.ops.plan.live import shell
from tests.ops.plan.live.models import installed

pytestmark = pytest.mark.linux


def test_cli_does_not_inherit_user_environment(monkeypatch, tmp_path):
    for name in ("VAULT_ADDR", "VAULT_AGENT_ADDR", "VAULT_TOKEN", "https_proxy", "HOME", "ENV"):
        monkeypatch.setenv(name, "from-the-user")
    programs = replace(installed("vault"), cli=("env",))
    result = shell.run_line("vault | grep -v PATH=", programs, {"VAULT_ADDR": "local"}, tmp_path)
    assert "VAULT_ADDR=local" in result.output.splitlines()
    assert "from-the-user" not in result.output


def test_hung_command_is_killed(monkeypatch, tmp_path):
    monkeypatch.setattr(shell, "TIMEOUT_S", 0.1)
    result = shell.run_line("vault 3600", replace(installed("vault"), cli=("sleep",)), {}, tmp_path)
    assert result.exit_code is None
    assert "timed out" in result.problem
