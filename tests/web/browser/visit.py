"""Opens pages and records their errors."""

from pathlib import Path
from urllib.parse import urlsplit

from playwright.async_api import Browser, ConsoleMessage, Page, Request

HEIGHT = 900
HERE = ("127.0.0.1", "localhost", "::1", None)  # None: file: and data: have no host
# Ten frames a second, as on a slow machine: a page that follows a cluster would keep a processor busy with 60.
FRAMES = """
window.requestAnimationFrame = (draw) => setTimeout(() => draw(performance.now()), 100);
window.cancelAnimationFrame = clearTimeout;
"""
# Firefox emulates no media features. There the name of the window answers the question for reduced motion: it outlasts
# a reload.
MOTION = """
const askBrowser = matchMedia.bind(window);
const motion = { get matches() { return window.name === "still"; } };
window.matchMedia = (query) => (query === "(prefers-reduced-motion: reduce)" ? motion : askBrowser(query));
"""


class Visit:
    """Call it with an absolute path or a URL.

    `complaints`: console messages, exceptions and forbidden requests of the pages. Later tests use the same windows,
    without their cookies: a new one costs more than most tests.
    """

    def __init__(self, browser: Browser, patience_ms: float) -> None:
        self.complaints: list[str] = []
        self._browser = browser
        self._is_firefox = browser.browser_type.name == "firefox"
        self._patience_ms = patience_ms
        self._open: list[Page] = []
        self._free: list[Page] = []

    async def __call__(self, where: Path | str, *, width: int = 1440, dark: bool = False) -> Page:
        """A loaded page in a window `width` pixels wide. Firefox is never `dark`."""
        address = where.as_uri() if isinstance(where, Path) else where
        page = self._free.pop() if self._free else await self._new_window()
        self._open.append(page)
        await page.set_viewport_size({"width": width, "height": HEIGHT})
        await page.emulate_media(color_scheme="dark" if dark else "light", reduced_motion="no-preference")
        await page.goto(address)
        await page.bring_to_front()  # else a page in Firefox does not have the focus
        return page

    async def reduce_motion(self, page: Page) -> None:
        """Disable the animation between stops."""
        if self._is_firefox:
            await page.evaluate("window.name = 'still'")
        else:
            await page.emulate_media(reduced_motion="reduce")

    async def leave(self) -> None:
        """Leave all pages. Call this before their server stops, or they report lost connections."""
        while self._open:
            page = self._open.pop()
            for popup in page.context.pages[1:]:
                await popup.close()
            if not page.is_closed():
                await page.context.clear_cookies()
                await page.evaluate("window.name = ''")
                await page.goto("about:blank")
                self._free.append(page)

    async def _new_window(self) -> Page:
        context = await self._browser.new_context()
        context.set_default_timeout(self._patience_ms)
        await context.add_init_script(FRAMES + MOTION if self._is_firefox else FRAMES)
        context.on("console", self._console)
        context.on("weberror", lambda error: self.complaints.append(f"exception: {error.error}"))
        context.on("request", self._request)
        return await context.new_page()

    def _console(self, message: ConsoleMessage) -> None:
        if message.type in ("error", "warning"):
            self.complaints.append(f"console: {message.text}")

    def _request(self, request: Request) -> None:
        if urlsplit(request.url).hostname not in HERE:
            self.complaints.append(f"request: {request.url}")
