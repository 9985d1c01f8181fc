"""Limit how much work compressed text can cause, in proportion to its stored size."""

from typing import Final

from raftsim.base.input import LimitExceeded

MAX_EXPANSION: Final = 200  # decompressed bytes per stored byte
MAX_RECORDS_PER_BYTE: Final = 2
MAX_PARSED_PER_BYTE: Final = 1
# Small files may exceed those ratios, since repeated lines compress very well.
FREE_BYTES: Final = 1 << 28
FREE_RECORDS: Final = 500_000
FREE_PARSED: Final = 50_000


class ExpansionBudget:
    """The data that one input may still expand to, across all of its nested archives."""

    def __init__(self) -> None:
        self._bytes_left = FREE_BYTES
        self._records_left = FREE_RECORDS
        self._parsed_left = FREE_PARSED

    def add_stored(self, size: int) -> None:
        """Extend the budget for `size` bytes that were read from the input itself."""
        self._bytes_left += MAX_EXPANSION * size
        self._records_left += MAX_RECORDS_PER_BYTE * size
        self._parsed_left += MAX_PARSED_PER_BYTE * size

    def spend_bytes(self, size: int) -> None:
        """Account for decompressed or extracted bytes. Raises LimitExceeded."""
        self._bytes_left -= size
        if self._bytes_left < 0:
            raise LimitExceeded(f"it expands to more than {MAX_EXPANSION} times its size")

    def spend_records(self, count: int) -> None:
        """Account for lines or other records, which take time however short they are. Raises LimitExceeded."""
        self._records_left -= count
        if self._records_left < 0:
            raise LimitExceeded(f"it expands to more than {MAX_RECORDS_PER_BYTE} lines per compressed byte")

    def spend_parsed(self, count: int) -> None:
        """Account for records that need parsing, which is far slower than skipping them. Raises LimitExceeded."""
        self._parsed_left -= count
        if self._parsed_left < 0:
            raise LimitExceeded(f"it expands to more than {MAX_PARSED_PER_BYTE} relevant line per compressed byte")
