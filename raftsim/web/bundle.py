"""Bundles the scripts and styles of the page into one file each.

Seventy modules, requested one after the other, would take a busy machine seconds. A page that is opened from a disk
needs the bundle, too, since browsers do not import modules there.
"""

from __future__ import annotations

import re
from base64 import b64encode
from functools import cache, partial
from posixpath import dirname, join, normpath
from typing import Final, NamedTuple

from raftsim.web.assets import Asset, asset, assets

_IMPORT: Final = re.compile(r'^import \{([^}]+)\} from "(\.{1,2}/[\w./]+)";$', re.MULTILINE)
_EXPORT: Final = re.compile(r"^export (?=(?:async )?(?:const|class|function\*?) (\w+))", re.MULTILINE)
_UNSUPPORTED: Final = re.compile(r"^(?:import|export)\b.*|</script|<!--", re.MULTILINE)
_COMMENT: Final = re.compile(r"^ *(?:/\*\*(?:(?!\*/).|\n)*\*/|//.*)\n", re.MULTILINE)  # on lines of their own
_STYLE: Final = re.compile(r'<link rel="stylesheet" href="([\w./]+)">\n')
_ENTRY: Final = '<script type="module" src="main.js">'


class Bundle(NamedTuple):
    """`markup` is the content of the body; `style` and `script` are the texts of elements."""

    markup: str
    style: str
    script: str


@cache
def bundle() -> Bundle:
    icon = b64encode(assets()["icon.svg"].body).decode()
    head, _, body = _text("index.html").partition("<body>")
    markup = body.partition("</body>")[0].replace('src="icon.svg"', f'src="data:image/svg+xml;base64,{icon}"')
    return Bundle(markup, "".join(map(_text, _STYLE.findall(head))), join_modules("main.js"))


@cache
def served_files() -> dict[str, Asset]:
    """All files that a browser may request, by path: the page (an empty path), its bundled script and style, and each
    file.
    """
    page = bundle()
    index = _STYLE.sub("", _text("index.html"))
    index = index.replace(_ENTRY, '<link rel="stylesheet" href="page.css">\n<script type="module" src="page.js">')
    made = {"": (index, ".html"), "page.js": (page.script, ".js"), "page.css": (page.style, ".css")}
    return {**assets(), **{name: asset(text.encode(), suffix) for name, (text, suffix) in made.items()}}


def join_modules(entry: str) -> str:
    """The module `entry` and all modules that it imports, as one script. Raises ValueError for unsupported syntax.

    Each module becomes a function that runs once and returns the exports. Imported modules come first. Without
    comments the script is smaller by a quarter.
    """
    scripts: dict[str, str] = {}
    _add_module(entry, scripts)
    return "const modules = {};\n" + "".join(scripts.values())


def _add_module(name: str, scripts: dict[str, str]) -> None:
    text = _text(name)
    for _, reference in _IMPORT.findall(text):
        if (needed := _resolve(name, reference)) not in scripts:
            _add_module(needed, scripts)
    exports = ", ".join(_EXPORT.findall(text))
    text = _EXPORT.sub("", _IMPORT.sub(partial(_import_as_constant, name), text))
    if other := _UNSUPPORTED.search(text):
        raise ValueError(f"{name} cannot be part of a script: {other[0]}")
    text = _COMMENT.sub("", text)
    # A module without exports is the entry. It stays outside of functions, because it may use `await` at the top level,
    # and outside of blocks: after an `await` in one, functions in Safari miss changes of its variables.
    scripts[name] = f'modules["{name}"] = (() => {{\n{text}return {{ {exports} }};\n}})();\n' if exports else text


def _import_as_constant(importer: str, statement: re.Match[str]) -> str:
    """Turn `import { a as b } from "./c.js"` into a constant that reads the exports of the bundled module."""
    return f'const {{{statement[1].replace(" as ", ": ")}}} = modules["{_resolve(importer, statement[2])}"];'


def _resolve(importer: str, reference: str) -> str:
    """The path in `static/` of a module that `importer` imports, such as `../page/dom.js`."""
    return normpath(join(dirname(importer), reference))


def _text(name: str) -> str:
    return assets()[name].body.decode()
