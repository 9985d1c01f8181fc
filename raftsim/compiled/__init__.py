"""The compiled form of simulations: the same modules as machine code, made by mypyc, several times as fast.

- `modules.py`: the compiled modules, and the fingerprint of their sources
- `build.py`: `raftsim compile`, which builds them into the state folder
- `class_marks.py` and `dataclass_inits.py`: changes to the sources that only compiled code needs
- `extensions.py`: runs mypyc and the C compiler
- `training_run.py`: counts how often each part runs, for the C compiler
- `float_bisect.py`: a search that compiled code calls directly
- `import_hook.py`: imports them in place of the sources, in commands that only simulate

An installation needs neither compiler nor build. Servers always run the sources. Both forms give a run the same digest.

Compiled code calls the methods of a protocol directly if the class inherits from the protocol. Otherwise it looks them
up by name, which takes several times as long.

Compiled code differs from Python in some places. `tests/compiled/test_rules.py` finds them in the sources.
"""
