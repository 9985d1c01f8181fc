"""Test that the main panels fit on the first screen, and that no label is clipped at any size."""

import re
from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from raftsim.scenario.language.load import parse
from raftsim.scenario.record_replay import run_traced
from raftsim.web.page_server import PageServer
from tests.web.browser.labels import label_problems
from tests.web.browser.look import open_panels
from tests.web.browser.visit import Visit

LONG_KEY = "app/config/database/primary-connection"
LONG_VALUE = "postgres://db.internal.example.com:5432/production"
SCENARIO = f"""
name: a-scenario-with-a-rather-long-name-that-has-to-wrap-on-a-phone
cluster: {{nodes: COUNT}}
steps:
  - until: {{leader: one}}
  - put: 30
  - put: x=5
  - put: web/x=12345
  - operator: {{put: /v1/var/{LONG_KEY}, send: {{Items: {{url: "{LONG_VALUE}"}}}}}}
  - run: 300ms
  - clock: {{node: n1, rate: 2}}
  - crash: leader
  - restart: all
  - run: 1500ms
"""


def record(path: Path, servers: int, name: str = r"n\1") -> Path:
    """Record a busy run. `name` is a template for the server names, in which group 1 is the server's number."""
    run_traced(parse(SCENARIO.replace("COUNT", str(servers)), "busy.yaml"), 1, lambda _: None, str(path))
    path.write_text(re.sub(r'(?<=")n(\d)(?=")', name, path.read_text()))
    return path


async def open_at_end(visit: Visit, address: str) -> Page:
    page = await visit(address)
    await expect(page.locator("#facts .verdict")).to_be_visible()
    await page.keyboard.press("End")
    await expect(page.locator("#rows .many").first).to_be_attached()
    return page


@pytest.mark.parametrize("servers", [1, 3, 5, 7, 9])
async def test_long_names_and_values_are_not_clipped(visit: Visit, tmp_path: Path, servers: int) -> None:
    trace = record(tmp_path / "run.jsonl", servers, r"nomad-server-\1.eu-central.example.com")
    with PageServer(0, trace) as server:
        page = await open_at_end(visit, server.url)
        assert len(set(await page.locator(".server .name").all_text_contents())) == servers
        assert await label_problems(page) == []
        await visit.leave()


async def test_recorded_run_fits_on_the_first_screen_and_shows_its_values(visit: Visit, tmp_path: Path) -> None:
    with PageServer(0, record(tmp_path / "run.jsonl", 5)) as server:
        page = await open_at_end(visit, server.url)
        await open_panels(page, "Logs", "Messages", "Why")
        for panel in ("#cluster", "#logs", "#timeline", "#story", "#causes"):
            await expect(page.locator(panel)).to_be_in_viewport(ratio=1)
        await expect(page.locator("#rows .write", has_text="x=5")).to_have_count(5)
        await expect(page.locator("#rows tr", has_text="web/x").locator(".write")).to_have_text(["12345"] * 5)
        await expect(page.get_by_title(f"{LONG_KEY} = {LONG_VALUE}")).to_have_count(5)
        await visit.leave()


async def test_opened_file_does_not_inherit_the_position_in_the_url(visit: Visit, tmp_path: Path) -> None:
    with PageServer(0, record(tmp_path / "first.jsonl", 1)) as server:
        page = await visit(f"{server.url}#event=3&server=n1")
        await expect(page.locator("#player")).to_have_attribute("data-event", "3")
        await page.locator("#file").set_input_files(record(tmp_path / "second.jsonl", 3))
        await expect(page.locator("#facts")).to_contain_text("3 servers")
        await expect(page.locator("#what")).to_contain_text("is the leader in term 1")
        await expect(page).to_have_url(server.url)
        await visit.leave()
