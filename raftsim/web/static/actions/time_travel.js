/**
 * Rewinds a simulated cluster to an earlier point and continues from there. Later events are discarded, but the user
 * can save them first.
 */

import { byId, saveFile, setAttributes, setText } from "../page/dom.js";
import { duration } from "../page/number_format.js";
import { openRecorded } from "../page/server_requests.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {import("../run/simulated_clock.js").SimulatedClock} SimulatedClock */

/** The status text to show while each command runs. @type {Record<string, string>} */
const COMMANDS = { undo: "Undoing", resume: "Rewinding", otherwise: "Rewinding" };

export class TimeTravel {
  /**
   * @param {() => Moment | undefined} moment returns the moment being displayed
   * @param {() => SimulatedClock | null} clock returns the clock, or null if the cluster isn't simulated
   * @param {(label: string, answer: Promise<import("../page/server_requests.js").Answer>) => void} showResult
   */
  constructor(moment, clock, showResult) {
    this.moment = moment;
    this.clock = clock;
    this.showResult = showResult;
    for (const command of Object.keys(COMMANDS)) byId(command).addEventListener("click", () => this.handle(command));
    byId("recorded").addEventListener("click", () => this.showResult("Saving the run", saveRun()));
  }

  draw() {
    const moment = this.moment();
    const canRewind = !!this.clock() && !!moment?.run.served && !moment.live && !moment.returns;
    setAttributes(byId("undo"), { hidden: !this.clock() });
    setAttributes(byId("back"), { hidden: !canRewind });
    setAttributes(byId("paused"), { hidden: this.clock()?.speed !== 0 || !moment?.live });
    if (canRewind) setText(byId("undone"), `discards the last ${duration(moment.run.end - moment.time)}`);
  }

  /** Run a key or button command, and return whether this class handled it. @param {string} command */
  handle(command) {
    if (!COMMANDS[command]) return false;
    const [moment, clock] = [this.moment(), this.clock()];
    if (!moment || !clock) return true;
    const request =
      command === "undo" ? { undo: "deed" } : { ...locateEvent(moment), otherwise: command === "otherwise" };
    this.showResult(COMMANDS[command], clock.back(request));
    return true;
  }
}

/** Save every event since the cluster started. The UI itself keeps only the most recent events. */
async function saveRun() {
  const { trace, error } = await openRecorded();
  if (!trace) return { error };
  saveFile(await new Response(trace).blob(), "run.jsonl");
  return { told: "Run saved" };
}

/**
 * Identify an event by its time and position, because the simulation may number its events differently.
 * @param {Moment} moment
 */
function locateEvent({ run, seq }) {
  const time = run.time(seq);
  let nth = 1;
  while (seq - nth > run.first && run.time(seq - nth) === time) nth += 1;
  return { time, nth };
}
