"""Command-line parsing: Go-style options, options shared by several commands, and shell completion."""
