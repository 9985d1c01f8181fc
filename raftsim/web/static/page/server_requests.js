/**
 * All of the web UI's backend requests.
 *
 * The backend is either the UI's HTTP server or a static site written by `raftsim site`. A static site's index.html has
 * the `data-site` attribute.
 */

import { pageServer } from "./page_server.js";
import { siteFolder } from "./site_folder.js";

/** The bytes of a trace, which may be compressed. @typedef {ReadableStream<Uint8Array<ArrayBuffer>>} Bytes */
/** @typedef {{trace?: Bytes, error?: string}} Opened */
/**
 * Receives batches of newline-separated lines from the live trace. `opened` signals the start of a new trace. The
 * history arrives first, in several calls to `past`. `lost` signals that the stream has ended, with a title and a
 * reason.
 * @typedef {{opened: () => void, past: (lines: string) => void, told: (lines: string) => void,
 *   lost: (title: string, reason: string) => void}} Follower
 */
/**
 * A backend. `acts` is true if it can control a cluster, run scenarios, and run searches. `ask` returns a JSON object,
 * and `open` returns a trace. On failure, both return an object with an `error`. `watchLoading`, `prepareRuns`, and
 * `startTest` exist only when raftsim runs in the browser.
 * @typedef {{acts: boolean, ask: (path: string, request?: object) => Promise<any>,
 *   open: (path: string, request?: object) => Promise<Opened>, follow: (follower: Follower) => void,
 *   watchLoading?: (progress: (fraction: number) => void) => void, prepareRuns?: () => void,
 *   startTest?: () => import("./python_worker.js").PythonWorker}} Host
 */

/** @type {Host} */
const host = document.documentElement.dataset.site ? siteFolder : pageServer;
const live = new URLSearchParams(location.search).has("live");

/** Open the trace that the web UI was started with. */
export const openTrace = () => host.open("trace");

/** Open the trace to compare it with. */
export const openOtherTrace = () => host.open("other");

/** Open a tour or lecture run. @param {string} name */
export const openTourRun = (name) => host.open(`tour/${name}`);

/**
 * `parts` lists the last event before each part of a long trace, along with its time. It's empty for a short trace.
 * `marks` lists the elections and faults.
 * @typedef {{events: number, end_s: number, verdict: string, marks: number[], parts: [before: number, time: number][]}}
 *   Overview
 */
/** @returns {Promise<Overview | {parts?: undefined}>} */
export const fetchOverview = () => host.ask("parts");

/** Open the part of a long trace that contains this event. @param {number} event */
export const openPart = (event) => host.open(`parts?around=${event}`);

/** Start the cluster and report the simulator's loading progress. Undefined if the cluster runs on a server. */
export const watchLoading = host.watchLoading;

/** Start loading the simulator for `playRun`. Undefined if scenarios run on a server. */
export const prepareRuns = host.prepareRuns;

/**
 * Start a worker that tests one version of the user's Raft. `ask("test", {text, only})` returns the result, and
 * `follow` reports progress. Undefined if the site doesn't include Python.
 */
export const startTest = host.startTest;

/** Follow the running cluster for as long as the page is open. @param {Follower} follower */
export const followLines = (follower) => host.follow(follower);

/** Open a trace of every event since the simulated cluster started. */
export const openRecorded = () => host.open("recorded");

/**
 * The arguments of each active `hold` step, keyed by the hold's name. A hold on a single message also includes that
 * message's fields.
 * @typedef {Record<string, any>} Holds
 */
/** A scenario step. @typedef {Record<string, unknown>} Step */
/** @typedef {{told?: string, error?: string, script?: string, steps?: string[], speed?: number,
 *   holds?: Holds, no_effect?: boolean}} Answer */

/**
 * Fetch the available actions and the script so far. The result is empty if the UI isn't showing a running cluster or
 * isn't allowed to control it.
 * @returns {Promise<Answer>}
 */
export const fetchActions = async () => (host.acts && live ? host.ask("actions") : {});

/** Return whether the running cluster is simulated. This doesn't require the token. @returns {Promise<boolean>} */
export const fetchIsSimulated = async () => host === siteFolder || !!(await host.ask("cluster")).simulated;

/**
 * The JSON of `ops/why/verdict.py`. `next` is null if the cluster is healthy.
 * @typedef {{kind: string, label: string, text: string, confirm?: string, command: string,
 *   actions: {kind: string, server: string}[], choices?: NextStep[]}} NextStep
 * @typedef {{health: "healthy" | "degraded" | "outage" | "unknown", headline: string, writable: boolean | null,
 *   tolerance: number | null, faults: string[], next: NextStep | null}} Verdict
 */
/**
 * Fetch the running cluster's verdict, which doesn't require the token.
 * @type {() => Promise<{verdict?: Verdict, error?: string}>}
 */
export const fetchVerdict = () => host.ask("verdict");

/**
 * A question to ask before data may be lost. Send its `key` back to confirm it.
 * @typedef {{key: string, warning: string, consequences: string[], prompt: string,
 *   logs?: {title: string, columns: string[], rows: string[][], errors: string[]}}} Question
 */
/**
 * Run the verdict's next step, unless it no longer has this label.
 * @type {(label: string, confirmed: string[]) => Promise<Answer & {question?: Question}>}
 */
export const followNextStep = (label, confirmed) => host.ask("next", { label, confirmed });

/** Run one step on the cluster. @type {(step: Step) => Promise<Answer>} */
export const doStep = (step) => host.ask("do", step);

/**
 * Change the speed of virtual time, or advance it by one event.
 * @type {(request: {speed: number} | {step: "event"}) => Promise<Answer>}
 */
export const changeTime = (request) => host.ask("time", request);

/** @typedef {{undo: string} | {time: number, nth: number, otherwise: boolean}} GoBack */
/** Rewind a simulated cluster to an earlier point. @type {(request: GoBack) => Promise<Answer>} */
export const goBack = (request) => host.ask("back", request);

/** Whether the backend can rerun a scenario to investigate a failure. */
export const canSearch = host.acts && !live;
/** Whether the backend can check a client history. */
export const canCheckHistory = host.acts;

/**
 * The output of a search command run with `-json`.
 * @typedef {{error?: string, runs: number, scenario: string, steps: number,
 *   reason: string, last: number | null, without: number | null, way: string | null}} SearchResult
 */
/**
 * Start a search across many runs. The promise resolves when the search finishes or is stopped.
 * @type {(request: Record<string, unknown>) => Promise<SearchResult>}
 */
export const search = (request) => host.ask("search", request);

/**
 * The result of checking a client history: a verdict (ok, violated, unknown, or nobody) and the few operations that
 * demonstrate it.
 * @typedef {{says: string, called_s: number, returned_s: number | null}} Operation
 * @typedef {{error?: string, verdict: string, says: string, operations: Operation[]}} HistoryCheck
 */
/** Check a trace's client history for linearizability. @type {(trace: string) => Promise<HistoryCheck>} */
export const checkHistory = (trace) => host.ask("search", { search: "judge", trace });

/**
 * Run a scenario from the start, injecting `mutant` if it's given.
 * @param {string} scenario @param {string} seed @param {string} [mutant]
 */
export const playRun = (scenario, seed, mutant = "") => host.open("search", { search: "run", scenario, seed, mutant });
