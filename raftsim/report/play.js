/**
 * Plays a run inside a report. With `#play=1` in the URL, the page of `raftsim ui` replaces the report and plays the
 * first run. A change of the fragment reloads the file, so that only one of both pages exists at a time. The report of a
 * planned maintenance and a lecture begin with playing it.
 */

const wanted = () => new URLSearchParams(location.hash.slice(1)).get("play");

if (!location.hash && document.querySelector("#trace-1:is([data-plan], [data-lecture])"))
  history.replaceState(null, "", "#play=1");
const number = wanted();
const trace = document.getElementById(`trace-${number}`);
addEventListener("hashchange", ({ newURL }) => {
  if (wanted() === number) return;
  history.replaceState(null, "", newURL); // without the moment that the page may have added meanwhile
  location.reload();
});
if (trace) {
  const page = /** @type {HTMLTemplateElement} */ (document.getElementById("page")).content;
  const back = /** @type {HTMLAnchorElement} */ (page.getElementById("again")); // replaces the link to the tour
  back.href = trace.dataset.plan ? "#all" : `#run-${number}`;
  back.textContent = "The report";
  for (const id of ["open", "lecture", "decide"]) page.getElementById(id)?.toggleAttribute("hidden");
  trace.id = "trace";
  document.querySelector("style")?.remove();
  document.body.replaceChildren(trace, ...document.querySelectorAll("script[data-lecture]"), page);
} else for (const link of document.querySelectorAll(".play")) link.removeAttribute("hidden");
