"""A version of `repr` for timestamps, which is several times faster in compiled code.

The swarm's digest includes the `repr` of every timestamp. Python computes it with arbitrary-precision arithmetic, but
the fraction of a number that's at least 1 fits in a machine integer. This is the free-format algorithm of Steele and
White (1990), which generates digits until no other float is as close to them.
"""

import builtins
from typing import Final

from mypy_extensions import i64

_FRACTION_BITS: Final = 53
_ONE: Final = 1 << _FRACTION_BITS
_LIMIT: Final = 1e6  # Below this, the shortest digits are never exactly halfway between two floats.


def repr(number: float) -> str:
    if not 1.0 <= number < _LIMIT:
        return builtins.repr(number)
    whole = i64(number)
    # The part of the fraction that has no digits yet, and half the distance to the next float. Both are multiples of
    # 1 / _ONE.
    rest = i64((number - float(whole)) * float(_ONE))
    margin = i64(1)
    while margin * 2 <= whole:
        margin *= 2
    digits = i64(1)  # The leading 1 preserves any zeros that follow it.
    while True:
        rest *= 10
        margin *= 10
        digits = digits * 10 + (rest >> _FRACTION_BITS)
        rest &= _ONE - 1
        if rest < margin or _ONE - rest < margin:
            break
    is_halfway = rest * 2 == _ONE
    if rest * 2 > _ONE or (is_halfway and digits & 1):  # Round half to even.
        digits += 1
    return f"{int(whole)}.{str(digits)[1:]}"
