"""A simulated process shares locks, such as the logging module's, with threads outside the simulation."""

import threading

from raftsim.virtual import locks


def test_process_waits_for_an_outside_thread_that_took_a_lock_between_turns(monkeypatch):
    run_locks, lock = locks.Locks(), threading.RLock()
    assert run_locks.acquire(lock)
    lock.release()
    is_held, is_wanted = threading.Event(), threading.Event()

    def hold():
        with lock:
            is_held.set()
            is_wanted.wait(60)

    def acquire(lock, *, blocking=True, timeout=-1):
        if blocking:
            is_wanted.set()
        return lock.acquire(blocking, timeout)

    monkeypatch.setattr(locks, "_ACQUIRE_RLOCK", acquire)
    monkeypatch.setattr(locks, "OUTSIDE_HOLDER_S", 60)
    holder = threading.Thread(target=hold)
    holder.start()
    try:
        assert is_held.wait(60)
        assert run_locks.acquire(lock)
        lock.release()
    finally:
        is_wanted.set()
        holder.join()
