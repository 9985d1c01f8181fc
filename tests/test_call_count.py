"""The cost tests compare counts, so a count must not depend on what earlier tests left behind."""

import gc
from threading import Thread

from tests.call_count import counted_calls


def do_nothing(*_):
    pass


def test_counts_functions_builtins_and_resumptions():
    def total(size):
        with counted_calls() as calls:
            for text in ("a" for _ in range(size)):
                do_nothing(text.upper())
        return calls.total

    assert total(110) - total(10) == 3 * 100


def test_ignores_other_threads():
    def total(size):
        thread = Thread(target=lambda: [do_nothing() for _ in range(size)])
        with counted_calls() as calls:
            thread.start()
            thread.join()
        return calls.total

    assert total(10_000) < 100


def test_ignores_finalizers_of_earlier_garbage():
    class Cycle:
        def __init__(self):
            self.itself = self

        __del__ = do_nothing

    def total(size):
        gc.collect()
        for _ in range(size):
            Cycle()
        with counted_calls() as calls:
            do_nothing([[] for _ in range(2 * gc.get_threshold()[0])])
        return calls.total

    assert total(100) == total(0)
    assert gc.isenabled()
