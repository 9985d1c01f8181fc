from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.http.acl.server import AclServer, acl_server


@pytest.fixture(scope="package")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AclServer]:
    """A bootstrapped server for all tests in this directory, which use different names."""
    directory: Path = tmp_path_factory.mktemp("acl")
    with acl_server(directory, token_min_expiration_ttl="10ms") as server:
        server.bootstrap()
        yield server
