/**
 * Chooses which lessons to show, based on the URL.
 *
 * `?tour` is the guided tour, `?lecture` shows the lectures, and `?decide` lets the user make a server's decisions. All
 * three accept a list of names, as in `?lecture=election,reads`. A report shows the lectures that are embedded in it.
 */

import { canSearch, openTourRun, playRun } from "../page/server_requests.js";
import { readTrace } from "../run/read_trace.js";
import { BadTrace } from "../trace/trace_format.js";
import { DECISIONS } from "./decisions.js";
import { LECTURES } from "./lectures.js";
import { LESSONS } from "./lessons.js";

/** @typedef {import("./tour.js").Course} Course */

/**
 * Return the course that the URL selects, along with any unrecognized lesson names and all valid ones.
 * @returns {Course & {unknown: string[], names: string[]}}
 */
export function chosenCourse() {
  const recorded = recordedLessons();
  const mainIndex = recorded.findIndex(({ run }) => run === "trace");
  const first = Math.max(0, mainIndex);
  if (recorded.length) return { lessons: recorded, first, isLecture: true, load: readRecorded, unknown: [], names: [] };
  const params = new URLSearchParams(location.search);
  const all = params.has("lecture") ? LECTURES : params.has("decide") ? DECISIONS : LESSONS;
  const chosen = (params.get("lecture") ?? params.get("decide") ?? params.get("tour") ?? "").split(",").filter(Boolean);
  const lessonsNamed = (/** @type {string} */ requested) => all.filter(({ name }) => name === requested);
  const lessons = [...new Set(chosen.flatMap(lessonsNamed))];
  return {
    lessons: lessons.length ? lessons : all,
    first,
    isLecture: params.has("lecture"),
    load: async (name) => readTrace(await tourRun(name), () => {}),
    play: canSearch
      ? async (scenario, seed) => readTrace(traceOrThrow(await playRun(scenario, seed)), () => {})
      : undefined,
    unknown: chosen.filter((name) => !lessonsNamed(name).length),
    names: all.map(({ name }) => name),
  };
}

/** Load the trace of a tour or lecture run. Throws BadTrace. @param {string} name */
export const tourRun = async (name) => traceOrThrow(await openTourRun(name));

/** @param {import("../page/server_requests.js").Opened} response */
function traceOrThrow({ trace, error }) {
  if (!trace) throw new BadTrace(error ?? "");
  return trace;
}

/** Return the lectures embedded in a report. @returns {import("./stops.js").Lesson[]} */
const recordedLessons = () =>
  /** @type {HTMLElement[]} */ ([...document.querySelectorAll("script[data-lecture]")]).map(({ id, dataset }) => ({
    ...{ name: id, title: dataset.lecture ?? "", run: id },
  }));

/** @param {string} id the ID of the element that holds the compressed, base64-encoded trace */
const readRecorded = (id) => readTrace(embedded(/** @type {HTMLElement} */ (document.getElementById(id))), () => {});

/** Decode the trace embedded in a report element. @param {HTMLElement} element */
export function embedded({ textContent }) {
  return new Blob([Uint8Array.from(atob(textContent ?? ""), (character) => character.charCodeAt(0))]).stream();
}
