"""Reads signatures and annotations without evaluating them.

By default, Python evaluates them, which fails for a name that's only imported under `TYPE_CHECKING`.
"""

import inspect
from annotationlib import Format, get_annotations
from collections.abc import Callable


def signature_of(function: Callable[..., object], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return a signature whose annotations are strings."""
    return inspect.signature(function, follow_wrapped=follow_wrapped, annotation_format=Format.STRING)


def annotations_of(owner: Callable[..., object]) -> dict[str, str]:
    """Return the annotations of a function or a class as strings."""
    return get_annotations(owner, format=Format.STRING)
