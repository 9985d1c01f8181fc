"""The thread that runs blocking jobs. test_disk_threads.py covers batching and failures."""

import threading

from raftsim.network.worker_thread import Worker


async def test_worker_does_not_block_process_exit() -> None:
    threads, failures = list[threading.Thread](), list[str]()
    worker = Worker[int]("test", lambda _jobs: threads.append(threading.current_thread()), failures.append)
    worker.start()
    worker.put(1)
    await worker.stop()
    assert [thread.daemon for thread in threads] == [True]
    assert failures == []
