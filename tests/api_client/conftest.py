from tests.cli.conftest import stub

__all__ = ["stub"]
