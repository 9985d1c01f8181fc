/**
 * Tracks the active server and link faults, based on `fault` events. This module has no side effects, and it mirrors
 * `trace/active_faults.py`.
 */

/**
 * `target` is the kind of fault followed by the affected server or link. `values` holds the fault's settings.
 * @typedef {{target: readonly string[], since: number, values: readonly string[]}} Fault
 */
/** @typedef {ReadonlyMap<string, Fault>} Faults */

/**
 * For each lasting fault, how many leading words make up its target. The remaining words are its values.
 * @type {Record<string, number>}
 */
const TARGET_LENGTHS = { link: 3, clog: 3, disk: 3, "slow apply": 2 };
const INSTANT_DISK_FAULTS = ["misdirected write", "power cut", "rot"]; // disk faults with no duration

/** @param {Faults} faults @param {readonly string[]} words @param {number} time @returns {Faults} */
export function withFault(faults, words, time) {
  const [verb, subject, fault] = words;
  const diskReplaced = verb === "wipe" || verb === "stale data" || verb === "attach disk";
  // Traces from before 0.7.0 have `mend` instead of `repair`.
  const diskRepaired = verb === "disk" && (fault === "repair" || fault === "mend");
  if (diskReplaced || diskRepaired) return without(faults, ["disk", subject]);
  const isNormalSpeed = verb === "disk" && fault === "slow" && Number(words[3]) === 1;
  if (isNormalSpeed || (verb === "link" && words[3] === "None") || (verb === "slow apply" && Number(fault) === 0)) {
    return without(faults, words.slice(0, -1));
  }
  if (verb === "clock") {
    const ahead_s = clockOffset(faults, subject, time) + Number(words[3]);
    return withAdded(faults, { target: words.slice(0, 2), since: time, values: [fault, String(ahead_s)] });
  }
  if (!Object.hasOwn(TARGET_LENGTHS, verb) || (verb === "disk" && INSTANT_DISK_FAULTS.includes(fault))) return faults;
  if (verb === "disk" && fault === "fail" && words[3]?.includes("/")) return faults; // only one operation fails
  const count = TARGET_LENGTHS[verb] + Number(verb === "disk" && fault === "fail");
  const added = { target: words.slice(0, count), since: time, values: words.slice(count) };
  const earlierStall = verb === "disk" && fault === "stall" && faults.get(String(added.target));
  return earlierStall && endTime(added) <= endTime(earlierStall) ? faults : withAdded(faults, added);
}

/** Return the faults that are still active at `time`. @param {Faults} faults @param {number} time */
export const activeFaults = (faults, time) =>
  [...faults.values()].filter((fault) => !expires(fault) || time < endTime(fault));

/**
 * Return how many seconds a server's clock is ahead of true time.
 * @param {Faults} faults @param {string} server @param {number} time
 */
export function clockOffset(faults, server, time) {
  const fault = faults.get(String(["clock", server]));
  return fault ? Number(fault.values[1]) + (time - fault.since) * (Number(fault.values[0]) - 1) : 0;
}

/** @param {Fault} fault */
const expires = ({ target }) => target[0] === "clog" || (target[0] === "disk" && target[2] === "stall");

/** Return when a fault ends. Traces record an indefinite duration as `inf`. @param {Fault} fault */
const endTime = ({ since, values }) => (values[0] === "inf" ? Infinity : since + Number(values[0]));

/** @param {Faults} faults @param {Fault} fault */
const withAdded = (faults, fault) => new Map(faults).set(String(fault.target), fault);

/** @param {Faults} faults @param {readonly string[]} prefix */
const without = (faults, prefix) =>
  new Map([...faults].filter(([, { target }]) => prefix.some((word, index) => target[index] !== word)));
