/**
 * Play a run inside a report.
 *
 * With `#play=1` in the URL, the web UI replaces the report and plays the first run. Changing the fragment reloads the
 * file, so the report and the web UI never exist at the same time. Reports for maintenance plans and lectures open
 * directly in the player.
 */

const requestedRun = () => new URLSearchParams(location.hash.slice(1)).get("play");

if (!location.hash && document.querySelector("#trace-1:is([data-plan], [data-lecture])"))
  history.replaceState(null, "", "#play=1");
const number = requestedRun();
const trace = document.getElementById(`trace-${number}`);
addEventListener("hashchange", ({ newURL }) => {
  if (requestedRun() === number) return;
  history.replaceState(null, "", newURL); // drop any playback position that the web UI has added
  location.reload();
});
if (trace) {
  const page = /** @type {HTMLTemplateElement} */ (document.getElementById("page")).content;
  const back = /** @type {HTMLAnchorElement} */ (page.getElementById("view-report"));
  back.href = trace.dataset.plan ? "#all" : `#run-${number}`;
  for (const id of ["view-report", "open", "learn", "again", "lecture", "decide"])
    page.getElementById(id)?.toggleAttribute("hidden");
  trace.id = "trace";
  document.querySelector("style")?.remove();
  document.body.replaceChildren(trace, ...document.querySelectorAll("script[data-lecture]"), page);
} else for (const link of document.querySelectorAll(".play")) link.removeAttribute("hidden");
