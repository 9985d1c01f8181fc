/** The web UI's entry point. It opens a trace or follows a cluster, and wires the components together. */

import { ActionsPanel } from "./actions/actions_panel.js";
import { TimeTravel } from "./actions/time_travel.js";
import { RunWithMutant } from "./compare/run_with_mutant.js";
import { SecondRun } from "./compare/second_run.js";
import { chosenCourse, embedded, tourRun } from "./guided_tour/courses.js";
import { Tour } from "./guided_tour/tour.js";
import { OwnRaftPanel } from "./own_raft/own_raft_panel.js";
import { byId, setAttributes, setText } from "./page/dom.js";
import { count } from "./page/number_format.js";
import {
  fetchIsSimulated,
  openOtherTrace,
  openTrace,
  playRun,
  prepareRuns,
  startTest,
  watchLoading,
} from "./page/server_requests.js";
import { detachFromUrl, reloadOnNewToken, urlValue } from "./page/url_state.js";
import { ClusterStart } from "./panels/cluster_start.js";
import { help, listen } from "./panels/keys.js";
import { LecturerWindow } from "./panels/lecturer_window.js";
import { findLongRun } from "./panels/long_run.js";
import { PlanSteps } from "./panels/plan_steps.js";
import { Presentation } from "./panels/presentation.js";
import { firstEvent, RunView } from "./panels/run_view.js";
import { followCluster } from "./run/live_trace.js";
import { followVerdict } from "./run/live_verdict.js";
import { readTrace } from "./run/read_trace.js";
import { SimulatedClock } from "./run/simulated_clock.js";
import { BadTrace } from "./trace/trace_format.js";

/** @type {RunView | null} */
let viewer = null;
/** @type {SimulatedClock | null} */
let clock = null;
let isSimulated = false; // a read-only view of a simulated cluster has no clock
/** @type {import("./panels/long_run.js").LongRun | null} */
let longRun = null;
const actions = new ActionsPanel(
  () => viewer?.player.moment,
  () => viewer?.act("now"),
  (name) => viewer?.player.choose(name),
);
const timeTravel = new TimeTravel(
  () => viewer?.player.moment,
  () => clock,
  (label, answer) => actions.showResult(label, answer),
);
const presentation = new Presentation(() => viewer?.showPanel("logs"));
let reading = new AbortController();
byId("not-started").remove();
reloadOnNewToken();

/** Close the current view so that it doesn't write its position into the next view's URL. */
function closeView() {
  viewer?.close();
  viewer = null;
}

/**
 * @param {ReadableStream<Uint8Array<ArrayBuffer>>} bytes
 * @param {import("./run/leadership.js").Outage[] | null} [outages] the run's outages, if a report supplies them
 */
async function show(bytes, outages) {
  tour.leave();
  secondRun.leave();
  closeView();
  reading.abort(); // stop reading the previous trace
  const { signal } = (reading = new AbortController());
  welcome("Loading the trace", "");
  setAttributes(byId("progress"), { hidden: false });
  try {
    const run = await readTrace(
      bytes.pipeThrough(new TransformStream(), { signal }),
      (run) => signal.aborted || showPartial(run),
    );
    if (signal.aborted) return;
    run.leadership.reported = outages;
    if (viewer?.run === run && !viewer.isUntouched) viewer.extend();
    else watch(run);
  } catch (error) {
    if (signal.aborted) return;
    if (!(error instanceof BadTrace)) throw error;
    welcome("Can't open this file", error.message);
  } finally {
    if (!signal.aborted) setAttributes(byId("progress"), { hidden: true });
  }
}

/** Display a long trace while it's still loading. @param {import("./run/run.js").Run} run */
function showPartial(run) {
  if (viewer?.run === run) viewer.extend();
  else if (firstEvent(run)) watch(run);
  else setText(byId("welcome-text"), `${count(run.count, "event")} so far`);
}

/** @param {string} title @param {string} text */
function welcome(title, text) {
  document.title = "raftsim";
  setText(byId("title"), "raftsim"); // the header may still describe the previous run
  setText(byId("facts"), "");
  setAttributes(byId("headline"), { hidden: true });
  setAttributes(byId("player"), { hidden: true });
  setAttributes(byId("welcome"), { hidden: false });
  setAttributes(byId("welcome-ways"), { hidden: true });
  setText(byId("welcome-title"), title);
  setText(byId("welcome-text"), text);
}

/** @param {File} file */
const bytes = (file) => /** @type {ReadableStream<Uint8Array<ArrayBuffer>>} */ (file.stream());

/** Show the first file, and compare it with the second if there is one. @param {ArrayLike<File>} files */
async function openFiles({ 0: file, 1: other }) {
  if (!file) return;
  byId("long")?.remove(); // the previous run's part selector
  tour.leave();
  detachFromUrl();
  await show(bytes(file));
  if (other) await secondRun.add(bytes(other));
}

byId("open").addEventListener("click", () => byId("file").click());
byId("file").addEventListener("change", () => openFiles(byId("file").files));
addEventListener("dragover", (event) => event.preventDefault());
addEventListener("drop", (event) => {
  event.preventDefault();
  const files = event.dataTransfer?.files ?? [];
  void (secondRun.waits && files[0] ? secondRun.add(bytes(files[0])) : openFiles(files));
});

byId("keys").append(...help());
byId("help").addEventListener("click", () => byId("keys").showModal());
listen(
  (command, back) => {
    if (command === "blank") return presentation.blank();
    presentation.blank(false);
    if (command === "help") byId("keys").showModal();
    else if (command === "present") presentation.toggle();
    else if (![actions, timeTravel, secondRun, tour].some((component) => component.handle(command)))
      viewer?.act(command, back);
  },
  (number) => viewer?.choose(number),
);

/** @param {import("./run/run.js").Run} run */
function watch(run) {
  viewer?.close();
  secondRun.leave(run);
  const afterDraw = () => {
    tour.draw();
    notes.draw();
    actions.draw();
    timeTravel.draw();
    mutantReplay.draw();
    longRun?.draw();
    plan?.draw();
  };
  const chosen = run.live && viewer ? viewer.player.chosen : null;
  viewer = new RunView(run, afterDraw, run.live ? clock : null, isSimulated);
  viewer.player.chosen = chosen;
  setAttributes(byId("welcome"), { hidden: true });
  setAttributes(byId("player"), { hidden: false });
  viewer.begin();
  return viewer;
}

const secondRun = new SecondRun(() => viewer, watch);
const mutantReplay = new RunWithMutant(secondRun);
const course = chosenCourse();
const tour = new Tour(course, {
  watch,
  present: (isShown) => presentation.show(isShown),
  end() {
    closeView();
    history.replaceState(null, "", `${location.pathname}${token}`);
    welcome("What's next?", "You've seen how Raft works, and why it works that way.");
    setAttributes(byId("welcome-ways"), { hidden: false });
  },
  fail: (reason) => welcome("Can't continue the tour", reason),
});
// The tour's challenges need the token.
const token = urlValue("token") && `#token=${encodeURIComponent(urlValue("token"))}`;
for (const link of document.querySelectorAll('a[href^="?"]')) /** @type {HTMLAnchorElement} */ (link).hash = token;
const notes = new LecturerWindow(() => tour.shown);
const params = new URLSearchParams(location.search);
const embeddedTrace = byId("trace"); // a report's embedded trace, compressed and base64-encoded
const plan = embeddedTrace?.dataset.plan
  ? new PlanSteps(JSON.parse(embeddedTrace.dataset.plan), () => viewer?.player)
  : null;
if (plan) document.body.prepend(plan.element);
if (embeddedTrace?.dataset.lecture && (urlValue("stop") || !urlValue("event"))) {
  await tour.resume();
} else if (embeddedTrace) {
  await show(embedded(embeddedTrace), JSON.parse(embeddedTrace.dataset.outages));
} else if (params.has("live")) {
  // Open these links in a new tab so that the live view stays open.
  for (const id of ["again", "lecture", "decide"]) setAttributes(byId(id), { target: "_blank" });
  const start = watchLoading && new ClusterStart(watchLoading, watch);
  welcome("Connecting to the cluster", start ? "Loading the simulator…" : "Looking for it on this machine…");
  [clock, isSimulated] = await Promise.all([SimulatedClock.find(), fetchIsSimulated()]);
  void followVerdict(
    () => !!viewer?.run.live,
    () => viewer?.player.changed(),
  );
  let at = start ? "" : urlValue("at"); // the past time that was displayed before a reload
  followCluster(
    (run) => {
      start?.end();
      const { player } = watch(run);
      if (at) player.seek(Number(at));
      at = "";
    },
    () => viewer?.extend(),
    (title, reason) => {
      if (start && !start.isOver) return start.fail(`${title}. ${reason}`);
      if (viewer?.run.count) return viewer.lose(); // keep showing the cluster's history
      welcome(title, reason);
    },
    isSimulated,
  );
} else if (params.has("trace")) {
  const stays = urlValue("event") !== "";
  longRun = await findLongRun({ show, watch, viewer: () => viewer });
  const { trace, error = "" } = longRun ? {} : await openTrace();
  if (longRun) await longRun.begin();
  else if (trace) await show(trace);
  else welcome("Can't load the trace", error);
  const other = params.has("other") && (await openOtherTrace()).trace;
  if (other) await secondRun.add(other, { stays });
} else if (params.has("by-hand")) {
  welcome("Replaying the scenario", "Running it from the start in virtual time…");
  setAttributes(byId("progress"), { hidden: false });
  const { trace, error = "" } = await playRun(urlValue("script"), params.get("by-hand") ?? "", urlValue("mutant"));
  setAttributes(byId("progress"), { hidden: true });
  if (trace) await show(trace);
  else welcome("Can't run this scenario", error);
} else if (params.has("write") && startTest) {
  const clear = () => {
    closeView();
    welcome("Your servers will appear here", "Test your code to see them run.");
  };
  byId("welcome").before(new OwnRaftPanel(startTest, { show, clear }).element);
} else if (params.has("run")) {
  try {
    await show(await tourRun(params.get("run") ?? ""));
  } catch (error) {
    if (!(error instanceof BadTrace)) throw error;
    welcome("Can't load this run", error.message);
  }
} else if (course.unknown.length) {
  welcome(`Unknown lesson “${course.unknown.join("”, “")}”`, `Available lessons: ${course.names.join(", ")}.`);
} else {
  welcome("See how Raft works", "Loading the first lesson…");
  setAttributes(byId("progress"), { hidden: false });
  await tour.resume();
  setAttributes(byId("progress"), { hidden: true });
  // Start loading the simulator only now, so that it doesn't delay the first lesson.
  if (course.lessons.some(({ task }) => task)) prepareRuns?.();
}
