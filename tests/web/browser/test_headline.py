"""Test the web UI's headline in the same situations as `raftsim why`."""

from pathlib import Path
from typing import Any

from playwright.async_api import expect

from raftsim.trace.file import Header, TraceWriter
from raftsim.web.page_server import PageServer
from tests.ops.why.situations import SITUATIONS, situation
from tests.web.browser.visit import Visit

UNNOTICED = {  # the web UI sees a partition immediately, but the servers take three seconds to notice
    "servers": 5,
    "steps": [["isolate", "n1"], ["run", 0.1]],
    "sign": "!",
    "web_ui": "No new leader yet: n1 (term 1) is isolated but doesn't know it",
}


def record(path: Path, row: dict[str, Any]) -> Path:
    ids = {f"n{number}": f"127.0.0.1:{4637 + 10 * number}" for number in range(1, row["servers"] + 1)}
    with TraceWriter(str(path), Header(path.name, "", 1, ids, "")) as trace:
        situation(row["servers"], row["steps"], trace)
        trace.end("pass", "")
    return path


async def test_headline_covers_the_same_cases_as_raftsim_why(visit: Visit, tmp_path: Path) -> None:
    rows = [*SITUATIONS, UNNOTICED]
    traces = [record(tmp_path / f"{number}.jsonl", row) for number, row in enumerate(rows)]
    with PageServer(0, traces[0]) as server:
        page = await visit(server.url, width=390)
        for path, row in zip(traces, rows, strict=True):
            await page.locator("#file").set_input_files(path)
            await expect(page.get_by_role("heading", level=1)).to_have_text(path.name)
            await page.keyboard.press("End")
            await expect(page.locator("#headline")).to_have_text(f"{row['sign']}{row['web_ui']}")
            await expect(page.locator("#headline")).to_be_in_viewport()
        await visit.leave()
