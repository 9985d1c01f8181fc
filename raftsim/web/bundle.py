"""Bundle the web UI into one script and one stylesheet.

Loading seventy modules one at a time would take seconds on a busy machine. A page opened from disk also needs the
bundle, because browsers don't import modules from local files.
"""

import re
from base64 import b64encode
from functools import cache, partial
from posixpath import dirname, join, normpath
from typing import Final, NamedTuple

from raftsim.web.assets import Asset, asset, assets

_IMPORT: Final = re.compile(r'^import \{([^}]+)\} from "(\.{1,2}/[\w./]+)";$', re.MULTILINE)
_EXPORT: Final = re.compile(r"^export (?=(?:async )?(?:const|class|function\*?) (\w+))", re.MULTILINE)
_UNSUPPORTED: Final = re.compile(r"^(?:import|export)\b.*|</script|<!--", re.MULTILINE)
_COMMENT: Final = re.compile(r"^ *(?:/\*\*(?:(?!\*/).|\n)*\*/|//.*)\n", re.MULTILINE)  # whole-line comments only
_STYLE: Final = re.compile(r'<link rel="stylesheet" href="([\w./]+)">\n')
_ENTRY: Final = '<script type="module" src="main.js">'


class Bundle(NamedTuple):
    """The HTML inside `<body>`, plus the text for a `<style>` and a `<script>` element."""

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
    """Return every file that a browser may request, keyed by path.

    The result includes the HTML page (under the empty path), the bundled script and stylesheet, and each source file.
    """
    page = bundle()
    index = _STYLE.sub("", _text("index.html"))
    index = index.replace(_ENTRY, '<link rel="stylesheet" href="page.css">\n<script type="module" src="page.js">')
    generated = {"": (index, ".html"), "page.js": (page.script, ".js"), "page.css": (page.style, ".css")}
    return {**assets(), **{name: asset(text.encode(), suffix) for name, (text, suffix) in generated.items()}}


def join_modules(entry: str) -> str:
    """Combine the module `entry` and everything it imports into one script.

    Each module becomes a function that runs once and returns its exports. Dependencies come first. Comments are
    stripped, which makes the script about a quarter smaller. Raises ValueError for unsupported syntax.
    """
    scripts: dict[str, str] = {}
    _add_module(entry, scripts)
    return "const modules = {};\n" + "".join(scripts.values())


def _add_module(name: str, scripts: dict[str, str]) -> None:
    text = _text(name)
    for _, reference in _IMPORT.findall(text):
        if (dependency := _resolve(name, reference)) not in scripts:
            _add_module(dependency, scripts)
    exports = ", ".join(_EXPORT.findall(text))
    text = _EXPORT.sub("", _IMPORT.sub(partial(_import_as_constant, name), text))
    if unsupported := _UNSUPPORTED.search(text):
        raise ValueError(f"can't bundle {name}: unsupported syntax: {unsupported[0]}")
    text = _COMMENT.sub("", text)
    # The module without exports is the entry point. It can't be wrapped in a function, because it may use top-level
    # `await`. It can't be wrapped in a block either, because after an `await` in a block, functions in Safari don't see
    # changes to the block's variables.
    scripts[name] = f'modules["{name}"] = (() => {{\n{text}return {{ {exports} }};\n}})();\n' if exports else text


def _import_as_constant(importer: str, statement: re.Match[str]) -> str:
    """Turn `import { a as b } from "./c.js"` into a constant that reads the exports of the bundled module."""
    return f'const {{{statement[1].replace(" as ", ": ")}}} = modules["{_resolve(importer, statement[2])}"];'


def _resolve(importer: str, reference: str) -> str:
    """Resolve a relative import such as `../page/dom.js` to a path in `static/`."""
    return normpath(join(dirname(importer), reference))


def _text(name: str) -> str:
    return assets()[name].body.decode()
