"""Parsers for configuration files. `config_files.py` finds the files and picks the parser for each one."""
