"""The command-line interface: parses arguments, calls the other packages, and prints the results.

`main.py` is the entry point, `command_tree.py` lists the commands, and `commands/` has one module per command.
`process_setup.py` selects the compiled build before a command is imported, so the command tree must not import any
compiled module.

`arguments/` and `printing/` contain the parsing and output code that commands share. `dashboard/` is the full-screen
view of `raftsim demo`. `scenario_runs.py`, `parallel_runs.py`, and `swarm_plan_runs.py` execute `raftsim run`.
"""
