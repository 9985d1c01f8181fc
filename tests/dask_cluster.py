"""Uses Dask in a separate process.

Dask's workers and clients leave generators that hold the real clock. In pytest's process, every later simulation would
warn about them, so unrelated tests would fail depending on the order of the files.
"""

from concurrent.futures import ProcessPoolExecutor
from importlib.util import find_spec
from multiprocessing import get_context

import pytest


def call_with_dask(function, *arguments):
    """Return `function(executor, *arguments)`, where `executor` is the `-executor` value for a one-worker cluster."""
    if find_spec("distributed") is None:
        pytest.skip("dask.distributed is not installed")
    with ProcessPoolExecutor(1, get_context("spawn")) as process:
        return process.submit(_call, function, *arguments).result()


def _call(function, *arguments):
    import distributed

    with distributed.LocalCluster(
        n_workers=1,
        threads_per_worker=1,
        processes=False,
        dashboard_address="127.0.0.1:0",
        scheduler_kwargs={"dashboard": False},
        host="127.0.0.1",
        protocol="tcp",
    ) as cluster:
        return function(cluster.scheduler_address.replace("tcp://", "dask://"), *arguments)
