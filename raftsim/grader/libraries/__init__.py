"""`raftsim test -library`: fetches a production Raft library, and builds the adapter that lets the grader run it.

- `catalog.py`: the `Library` record. Each subdirectory is an adapter, and defines its record in `library.py`
- `versions.py` and `known_issues.py`: ranges of releases, and the public bug reports that a finding can match
- `pinning.py`: turns the flag's value into a `PinnedLibrary` (`pinned.py`), with `forks.py` for a directory
- `go_modules.py` and `python_packages.py`: resolve a version, fetch it, and build it, using the language's usual tool
- `build_cache.py`: keeps recent builds
- `loading.py`: builds a pinned library if necessary, and loads it as an implementation
- `go_server.py`: runs a Go adapter as one server
- `synctest.go`: lets a Go adapter run in virtual time
"""
