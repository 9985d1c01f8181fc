"""Apply the `filter` parameter of a request to the records of a list."""

from collections.abc import Generator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import compress
from typing import Final

from raftsim.http.errors import ErrorAfterAuthorization
from raftsim.http.filters.expressions import VARIABLE, Fields, Predicate, Record, parse_filter
from raftsim.http.filters.patterns import Search

_BATCH_RECORDS: Final = 128  # A batch is encoded within one time slice.


@dataclass(slots=True)
class Batch:
    """Records to test against a filter that has regular expressions.

    A live server sets `results`, for at least the first record, before it resumes the generator that yielded the batch.
    A simulated server ignores the batch, and the generator then tests the records itself.
    """

    expression: str
    fields: Fields
    records: Sequence[Record]
    results: list[bool] | None = None


type FilterSlices[T] = Generator[Batch | None, None, T]


class RequestFilter:
    """A request's filter. An empty filter matches every record.

    Raises HttpError if the syntax is invalid. Regular expressions can be slow to compile, so `validate` checks those.
    """

    def __init__(self, text: str, fields: Fields = VARIABLE) -> None:
        self.text = text
        self._fields = fields
        self._has_patterns = False
        if text:
            try:
                parse_filter(text, fields, self._note_pattern)
            except ValueError as error:
                raise invalid_filter(str(error)) from None

    def validate(self) -> FilterSlices[None]:
        """Raise HttpError if a regular expression is invalid. A live server leaves slow ones to `select`."""
        if self._has_patterns:
            yield from self._test([])

    def select[R: Record](self, records: list[R]) -> FilterSlices[list[R]]:
        """Return the records that match. Raises HttpError."""
        if not self.text:
            return records
        results: list[bool] = []
        while remaining := records[len(results) : len(results) + _BATCH_RECORDS]:
            results += yield from self._test(remaining)
        return list(compress(records, results))

    def _test(self, records: Sequence[Record]) -> FilterSlices[list[bool]]:
        if self._has_patterns:
            batch = Batch(self.text, self._fields, records)
            yield batch
            if batch.results is not None:
                return batch.results
        results = []
        try:
            matches = self._predicate
            for record in records:
                results.append(matches(record))
                yield None
        except ValueError as error:
            raise invalid_filter(str(error)) from None
        return results

    @cached_property
    def _predicate(self) -> Predicate:
        return parse_filter(self.text, self._fields)

    def _note_pattern(self, _pattern: str) -> Search:
        self._has_patterns = True
        return lambda _: False


def invalid_filter(problem: str) -> ErrorAfterAuthorization:
    """Return the error for a filter that can't run, with Nomad's prefix."""
    return ErrorAfterAuthorization(
        400, f"failed to create result paginator: failed to read filter expression: {problem}"
    )
