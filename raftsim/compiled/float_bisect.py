"""A version of `bisect.bisect_left` for lists of floats that compiled code can call directly, without boxing.

Most new events are due soon, so the search checks the end of the list first.
"""

from typing import Final

# Number of items to check at the end of the list. In a simulation under load, three out of four insertions fall in this
# range.
_END: Final = 16


def bisect_left(numbers: list[float], number: float) -> int:
    low, high = 0, len(numbers)
    if high > _END and numbers[high - _END] < number:
        low = high - _END + 1
    while low < high:
        middle = (low + high) >> 1
        if numbers[middle] < number:
            low = middle + 1
        else:
            high = middle
    return low
