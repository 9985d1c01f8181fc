"""The compiled build of the simulator. mypyc compiles the same modules to native code that's several times faster.

- `modules.py` lists the compiled modules and fingerprints their sources.
- `build.py` implements `raftsim compile`, which writes the build to the state directory.
- `class_marks.py` and `dataclass_inits.py` make source changes that only compiled code needs.
- `extensions.py` runs mypyc and the C compiler.
- `translation_units.py` merges the generated C files, and marks the functions that aren't worth optimizing.
- `hot_functions.py` finds the functions that are worth optimizing.
- `training_run.py` has the simulations that do that, and that collect the profile for profile-guided optimization.
- `float_bisect.py` and `float_repr.py` are faster versions of standard functions for compiled code.
- `import_hook.py` imports the compiled modules instead of the sources, for commands that only run simulations.

raftsim works without a compiler or a compiled build. Live servers always run in pure Python. A simulation has the same
digest with or without the compiled build.

Compiled code calls a protocol's methods directly if the class inherits from the protocol. Otherwise, it looks them up
by name, which is several times slower.

Compiled code behaves differently from Python in a few cases. `tests/compiled/test_rules.py` checks that the sources
avoid those cases.
"""
