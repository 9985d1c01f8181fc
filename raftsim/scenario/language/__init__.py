"""The scenario language: parsers for YAML and Python scenarios, a YAML writer, and a JSON Schema for editors."""

from typing import Final

# The name of an inline scenario starts with this prefix, which makes the name a valid `raftsim run` option.
INLINE_PREFIX: Final = "-do="
