"""`serve` rejects invalid arguments before it creates anything."""

import pytest

from raftsim.embed import ConfigError
from tests.embed.journal import Journal
from tests.replicated.banks import SharedAttribute


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"machine": Journal()}, "machine: .* Journal"),
        ({"machine": dict}, "dict is missing check_command"),
        ({"bind": "127.0.0.1"}, "bind: .*'127.0.0.1'"),
        ({"http": "80"}, "http: .*'80'"),
        ({"advertise": "0.0.0.0:1"}, "Set advertise"),
        ({"peers": "127.0.0.1:1"}, "peers: expected a list"),
        ({"peers": ["n1"]}, "peers: .*'n1'"),
        ({"peers": ["127.0.0.1:1"] * 2}, "more than once"),
        ({"peers": ["127.0.0.1:1"]}, "isn't listed"),
        ({"config": {"server": {"raft_multiplyer": 2}}}, "server.raft_multiplier"),
        ({"config": {"server": {"retry_join": ["127.0.0.1:1"]}}}, "peers argument"),
        ({"config": {"log_level": "DEBUG"}}, "logging module"),
        ({"data_dir": ""}, "data_dir"),
        ({"data_dir": None}, "data_dir: .* None"),
        ({"bind": ("127.0.0.1", 1)}, "bind: expected a string"),
        ({"advertise": 1}, "advertise: expected a string"),
        ({"http": 4646}, "http: .* 4646"),
        ({"peers": None}, "peers: expected a list"),
        ({"peers": [1]}, "peers: expected a string"),
        ({"timeout_s": "30s"}, "timeout_s: .*'30s'"),
        ({"timeout_s": float("nan")}, "timeout_s: .* nan"),
        ({"config": "server.hcl"}, "config: .*'server.hcl'"),
        ({"machine": lambda settings: settings}, "machine: .*'settings'"),
        ({"machine": SharedAttribute}, "machine: SharedAttribute.notes"),
    ],
)
async def test_invalid_argument(embed, tmp_path, arguments, message):
    with pytest.raises(ConfigError, match=message):
        async with embed(**arguments):
            pass
    assert not (tmp_path / "0").exists()
