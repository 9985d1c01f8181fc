"""Builds the static site that `raftsim site` writes. There, raftsim runs in the browser as WebAssembly (Pyodide).

These modules write the site:

- `output_directory.py`: replaces an earlier site and protects other files
- `site_page.py`: the HTML, script, and style
- `pyodide.py`: copies Pyodide and the `licenses/`
- `python_archive.py`: chooses the modules that go into python.zip

These run inside Pyodide:

- `compile_modules.py`: compiles the modules into python.zip, and imports them from there
- `worker.mjs`: the Web Worker's script, which starts Python and passes requests to `cli/page/worker_entry.py`
- `live_cluster.py`: the simulated cluster
"""
