/**
 * The faults of servers and links that are in force, computed from `fault` events. Pure; `trace/active_faults.py` does the
 * same.
 */

/**
 * `target`: the kind of the fault, and its server or link. `values`: its settings.
 * @typedef {{target: readonly string[], since: number, values: readonly string[]}} Fault
 */
/** @typedef {ReadonlyMap<string, Fault>} Faults */

/** The number of words that form the target of a fault; the others are its values. @type {Record<string, number>} */
const LASTING = { link: 3, clog: 3, disk: 3, "slow apply": 2 };
const MOMENTS = ["misdirected write", "power cut", "rot"]; // disk faults that last for one moment only

/** @param {Faults} faults @param {readonly string[]} words @param {number} time @returns {Faults} */
export function withFault(faults, words, time) {
  const [verb, of, fault] = words;
  const diskReplaced = verb === "wipe" || verb === "stale data";
  if (diskReplaced || (verb === "disk" && fault === "mend")) return without(faults, ["disk", of]);
  if ((verb === "link" && words[3] === "None") || (verb === "slow apply" && Number(fault) === 0)) {
    return without(faults, words.slice(0, -1));
  }
  if (verb === "clock") {
    const ahead_s = clockOffset(faults, of, time) + Number(words[3]);
    return added(faults, { target: words.slice(0, 2), since: time, values: [fault, String(ahead_s)] });
  }
  if (!Object.hasOwn(LASTING, verb) || (verb === "disk" && MOMENTS.includes(fault))) return faults;
  const count = LASTING[verb] + Number(verb === "disk" && fault === "fail");
  return added(faults, { target: words.slice(0, count), since: time, values: words.slice(count) });
}

/** Faults that have not ended at `time`. @param {Faults} faults @param {number} time */
export const activeFaults = (faults, time) => [...faults.values()].filter((fault) => !ends(fault) || time < end(fault));

/**
 * How many seconds the clock of a server is ahead of true time.
 * @param {Faults} faults @param {string} server @param {number} time
 */
export function clockOffset(faults, server, time) {
  const fault = faults.get(String(["clock", server]));
  return fault ? Number(fault.values[1]) + (time - fault.since) * (Number(fault.values[0]) - 1) : 0;
}

/** @param {Fault} fault */
const ends = ({ target }) => target[0] === "clog" || (target[0] === "disk" && target[2] === "stall");

/** The trace has `inf` for a fault without an end. @param {Fault} fault */
const end = ({ since, values }) => (values[0] === "inf" ? Infinity : since + Number(values[0]));

/** @param {Faults} faults @param {Fault} fault */
const added = (faults, fault) => new Map(faults).set(String(fault.target), fault);

/** @param {Faults} faults @param {readonly string[]} of */
const without = (faults, of) =>
  new Map([...faults].filter(([, { target }]) => of.some((word, place) => target[place] !== word)));
