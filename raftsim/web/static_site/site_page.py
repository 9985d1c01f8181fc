"""The web UI as static files that any web host can serve under any path."""

from typing import Final

from raftsim.web.assets import POLICY
from raftsim.web.bundle import served_files

_HEAD: Final = '<html lang="en">\n<head>\n<meta charset="utf-8">\n'
_FILES: Final = ("page.js", "page.css", "icon.svg")
_WORKER: Final = POLICY.replace("script-src 'self'", "script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'")


def site_page(*, live: bool) -> dict[str, bytes]:
    """Return the web UI's files, keyed by name.

    Set `live` if the site also includes `worker.mjs`, which simulates a cluster in WebAssembly.
    """
    files = served_files()
    head = f'<meta http-equiv="Content-Security-Policy" content="{_WORKER if live else POLICY}">\n'
    site = _HEAD.replace(">", f' data-site="{"live" if live else "recorded"}">', 1)
    index = files[""].body.decode().replace(_HEAD, site + head)
    return {"index.html": index.encode(), **{name: files[name].body for name in _FILES}}
