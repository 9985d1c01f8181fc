"""Test generating and bundling the web UI's scripts. The tests in browser/ run the result."""

import re
from pathlib import Path

import pytest

from raftsim.cli.page.generated_scripts import modules
from raftsim.web import bundle
from raftsim.web.assets import STATIC, Asset, assets


def test_imports_become_constants(monkeypatch: pytest.MonkeyPatch) -> None:
    one = 'import { deep as far, two } from "./a/two.js";\n\nawait far(two);\n'
    two = (
        'import { zero } from "../b/zero.js";\n/** The\n * second. */\nexport const two = 2; // kept\n  // not kept\n'
        "export async function deep() {}\n"
    )
    _have(monkeypatch, {"one.js": one, "a/two.js": two, "b/zero.js": "export const zero = 0;\n"})
    assert bundle.join_modules("one.js") == (
        "const modules = {};\n"
        'modules["b/zero.js"] = (() => {\nconst zero = 0;\nreturn { zero };\n})();\n'
        'modules["a/two.js"] = (() => {\n'
        'const { zero } = modules["b/zero.js"];\n'
        "const two = 2; // kept\nasync function deep() {}\nreturn { two, deep };\n})();\n"
        'const { deep: far, two } = modules["a/two.js"];\n\nawait far(two);\n'
    )


@pytest.mark.parametrize(
    "text", ['import "./two.js";', "export default 1;", "export { a };", 'const a = "</script>";', "// <!--"]
)
def test_unsupported_syntax_is_rejected(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    _have(monkeypatch, {"one.js": text})
    with pytest.raises(ValueError, match=r"one\.js: unsupported"):
        bundle.join_modules("one.js")


def _have(monkeypatch: pytest.MonkeyPatch, sources: dict[str, str]) -> None:
    found = {name: Asset(text.encode(), "", "") for name, text in sources.items()}
    monkeypatch.setattr(bundle, "assets", lambda: found)


def test_all_requests_are_in_one_module() -> None:
    """`server_requests.js` lists all requests, and only its three backend modules send them."""
    sends = re.compile(r"\b(?:fetch|EventSource|Worker|XMLHttpRequest|WebSocket|sendBeacon)\(")
    scripts = {name: file.body.decode() for name, file in assets().items() if name.endswith(".js")}
    senders = {name for name, text in scripts.items() if sends.search(text)}
    assert senders == {"page/page_server.js", "page/python_worker.js", "page/site_folder.js"}
    users = {name for name, text in scripts.items() for sender in senders if f'{Path(sender).name}"' in text}
    assert users == {"page/server_requests.js", "page/site_folder.js"}


def test_generated_scripts_are_up_to_date() -> None:
    for name, text in modules().items():
        assert (STATIC / name).read_text() == text, f"raftsim/cli/page/generated_scripts.py writes {name}"
