"""Parses command lines: Go-style options, options that several commands share, and shell completion."""
