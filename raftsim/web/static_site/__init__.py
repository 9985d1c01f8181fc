"""Build the static site for `raftsim site`, in which raftsim runs in the browser as WebAssembly (Pyodide).

These modules write the site:

- `output_directory.py`: replaces a previous site without touching other files
- `site_page.py`: generates the HTML, script, and stylesheet
- `pyodide.py`: copies Pyodide and the `licenses/`
- `python_archive.py`: chooses the modules that go into python.zip

These run inside Pyodide:

- `compile_modules.py`: compiles the modules into python.zip and imports them from it
- `worker.mjs`: the Web Worker's script, which starts Python and passes requests to `cli/page/worker_entry.py`
- `live_cluster.py`: runs the simulated cluster
"""
