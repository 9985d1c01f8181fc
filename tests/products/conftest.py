from tests.local_cluster.conftest import home

__all__ = ["home"]
