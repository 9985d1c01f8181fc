from tests.bughunt.conftest import executor

__all__ = ["executor"]
