"""The web UI shows a program's client separately from the simulated servers."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import expect

from raftsim.testing import simulate
from raftsim.web.page_server import PageServer
from tests.testing.virtual.test_simulate import write_and_lose_a_response
from tests.web.browser.look import assert_accessible
from tests.web.browser.visit import Visit


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    path = tmp_path_factory.mktemp("clients") / "run.jsonl"
    simulate(write_and_lose_a_response, trace=path)
    with PageServer(0, Path(path)) as server:
        yield server.url


async def test_client_is_shown_but_not_counted_as_server(visit: Visit, address: str) -> None:
    page = await visit(address)
    await page.locator("#story li", has_text="no response to POST").click()
    await expect(page.locator("#facts")).to_contain_text("3 servers")
    await expect(page.locator("#logs th[scope=col]")).to_have_text(["Index", "n1", "n2", "n3"])
    client = page.get_by_role("button", name="client, program")
    await client.press("Enter")
    await expect(client).to_have_attribute("aria-pressed", "true")
    await assert_accessible(page)
