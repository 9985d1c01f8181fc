"""The scenario language: parsers for YAML and Python scenarios, a YAML writer, and a JSON Schema for editors."""
