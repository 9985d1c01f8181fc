"""The command line. It parses arguments, calls the other packages, and prints the results.

`main.py` is the entry point, `command_tree.py` lists the commands, and `commands/` has a file for each of them.
`arguments/` and `printing/` hold the parsing and the output that commands share.
"""
