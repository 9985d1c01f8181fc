/**
 * Finds a run's outages, which are the periods after the first election in which no leader could commit.
 *
 * This follows `read_figures.py` and `measurement.py` in `trace/timeline/`, and `tests/web/test_outages.py` compares the
 * results. A report supplies its own outages instead, because its trace may omit heartbeats.
 */

import { LeaderWatch, RESOLUTION_S } from "./leader_watch.js";

/** @typedef {import("./leader_watch.js").Window} Window */
/** @typedef {import("./leader_watch.js").WorkingPeriod} WorkingPeriod */
/** The keys are those of `run -json`. `next_leader` is null if the outage hasn't ended. */
/** @typedef {{start_s: number, length_s: number, old_leader: string, next_leader: string | null}} Outage */

const NOT_FAULTS = new Set("add ask change held note operator reads request restart say transfer".split(" "));
const REPAIR = /^(heal\b|disk \S+ (repair|mend|slow 1(\.0)?)$|dns \S+ repair$|clock \S+ 1(\.0)? 0(\.0)?$)/;
const DISK_REPLACEMENTS = new Set(["attach disk", "stale data", "wipe"]);
const FAILING = /^disk \S+ (read-only|fail (write|sync) \S+)$/;
const TURNED_OFF = /^(?!disk |dns |clock |hold ).* (0|0\.0|None)$/;

export class Leadership {
  /** The outages that a report supplied, where null means that none were measured. @type {Outage[] | null | undefined} */
  reported;
  /** @type {Map<string, LeaderWatch>} */
  #leaders = new Map();
  /** @type {WorkingPeriod[]} */
  #ended = [];
  /** @type {Map<string, string[][]>} */
  #quorums = new Map();
  /** @type {Map<string, number>} */
  #commits = new Map();
  /** How long each slow server takes to apply an entry. @type {Map<string, number>} */
  #applyTimes = new Map();
  /** When each stalled disk works again. @type {Map<string, number>} */
  #stalls = new Map();
  /** When each of those stalls began. @type {Map<string, number>} */
  #stallStarts = new Map();
  /** The servers whose disks would fail the next write to the log. @type {Set<string>} */
  #failing = new Set();
  /** The followers' names, by ID. @type {Map<string, string>} */
  #names = new Map();
  /** @type {number[]} */
  #faultTimes = [];
  /** @type {number[]} */
  #repairTimes = [];
  #now = 0;
  /** The outages as of the latest event, if they've been computed. @type {Outage[] | null | undefined} */
  #outages;

  /** The outages so far, or null if no leader has committed anything. */
  get outages() {
    if (this.reported !== undefined) return this.reported;
    return (this.#outages ??= this.#findOutages());
  }

  /** @param {import("../trace/trace_format.js").TraceEvent} event */
  note({ time, node, kind, fields }) {
    this.#now = time;
    this.#outages = undefined;
    const watch = this.#leaders.get(node);
    if (kind === "start") {
      this.#stop(node);
      this.#repairTimes.push(time);
      if (fields.snapshot) this.#configure(node, fields.snapshot.config);
    } else if (kind === "role") {
      this.#stop(node);
      if (fields.role === "leader") this.#elect(node, fields.leader ?? node, fields.term);
    } else if (kind === "config") this.#configure(node, fields.config);
    else if (kind === "commit") this.#commit(node, fields.index);
    else if (kind === "pause") {
      watch?.stopped(time);
      this.#faultTimes.push(time);
    } else if (kind === "resume") {
      watch?.resumed(time);
      this.#repairTimes.push(time);
    } else if (kind === "fault") this.#noteFault(fields);
    else if (kind === "crash" || kind === "halt" || kind === "error") this.#stop(node);
    else if (kind === "send" && fields.type === "AppendReply") this.#names.set(fields.src, node);
    else if (watch && !(kind === "deliver" && this.#cannotWrite(fields.src)))
      noteLeaderEvent(watch, time, kind, fields);
  }

  /** Discard what ended before this time, except for the start of an outage that lasted beyond it. @param {number} time */
  forget(time) {
    const since = Math.max(0, ...this.#ended.map(({ end, certainUntil }) => (end[0] < time ? certainUntil : 0)));
    this.#ended = this.#ended.filter(({ end }) => end[0] >= since);
    this.#faultTimes = this.#faultTimes.filter((at) => at >= since);
    this.#repairTimes = this.#repairTimes.filter((at) => at >= since);
    this.#outages = undefined;
  }

  /** @param {string} name @param {string} id @param {number} term */
  #elect(name, id, term) {
    const watch = new LeaderWatch(name, id, term, (period) => this.#ended.push(period));
    watch.quorums = this.#quorums.get(name) ?? [];
    watch.diskStalled(this.#now, this.#stalls.get(name) ?? 0);
    watch.hasFailingDisk = this.#failing.has(name);
    this.#leaders.set(name, watch);
  }

  /** Return whether a follower's disk is failing, or stalled for longer than ordinary latency. @param {string} id */
  #cannotWrite(id) {
    const name = this.#names.get(id) ?? id;
    if (this.#failing.has(name)) return true;
    return (this.#stalls.get(name) ?? 0) > Math.max(this.#now, (this.#stallStarts.get(name) ?? 0) + RESOLUTION_S);
  }

  /** @param {string[]} words */
  #noteDisk(words) {
    const [family, name, change, length] = words;
    if (family === "disk" && change === "stall") {
      const until = length === "inf" ? Infinity : this.#now + Number(length);
      if ((this.#stalls.get(name) ?? -1) < this.#now) this.#stallStarts.set(name, this.#now);
      this.#stalls.set(name, Math.max(until, this.#stalls.get(name) ?? 0));
    } else if (family === "disk" ? change === "repair" || change === "mend" : DISK_REPLACEMENTS.has(family)) {
      this.#stalls.delete(name);
      this.#failing.delete(name);
    } else if (FAILING.test(words.join(" "))) this.#failing.add(name);
    else return;
    const watch = this.#leaders.get(name);
    if (!watch) return;
    watch.diskStalled(this.#now, this.#stalls.get(name) ?? 0);
    watch.hasFailingDisk = this.#failing.has(name);
  }

  /** @param {string} name */
  #stop(name) {
    this.#leaders.get(name)?.stopped(this.#now);
    this.#leaders.delete(name);
  }

  /** @param {string} name @param {{voters: string[], outgoing: string[]}} config */
  #configure(name, { voters, outgoing }) {
    const quorums = [voters, outgoing].filter(({ length }) => length);
    this.#quorums.set(name, quorums);
    const watch = this.#leaders.get(name);
    if (watch) watch.quorums = quorums;
  }

  /** @param {string} name @param {number} index */
  #commit(name, index) {
    const watch = this.#leaders.get(name);
    watch?.committed(this.#now, index);
    const busy_s = (this.#applyTimes.get(name) ?? 0) * (index - (this.#commits.get(name) ?? 0));
    if (busy_s > RESOLUTION_S) watch?.stopped(this.#now);
    this.#commits.set(name, index);
  }

  /** @param {string[]} words */
  #noteFault(words) {
    if (words[0] === "slow apply") this.#applyTimes.set(words[1], Number(words[2]));
    if (NOT_FAULTS.has(words[0])) return;
    this.#noteDisk(words);
    const text = words.join(" ");
    (REPAIR.test(text) || TURNED_OFF.test(text) ? this.#repairTimes : this.#faultTimes).push(this.#now);
  }

  /** Return the gaps between the periods, which can overlap because an old leader learns late of a new one. */
  #findOutages() {
    const current = [...this.#leaders.values()].flatMap((watch) => watch.current(this.#now) ?? []);
    const periods = [...this.#ended, ...current].sort((a, b) => a.start[1] - b.start[1]);
    let last = periods.shift();
    if (!last) return null;
    const outages = [];
    for (const period of periods) {
      if (period.start[1] > last.certainUntil)
        outages.push(this.#outage(last, causeTime(period.start, this.#repairTimes) ?? period.start, period.leader));
      if (period.isOpen || period.certainUntil >= last.certainUntil) last = period;
    }
    if (!last.isOpen) outages.push(this.#outage(last, [this.#now, this.#now], null));
    return outages;
  }

  /** @param {WorkingPeriod} before @param {Window} end @param {string | null} next_leader @returns {Outage} */
  #outage(before, end, next_leader) {
    const earliest = before.end[0] <= end[1] ? before.end[0] : before.certainUntil;
    const latest = before.end[1];
    const fault = causeTime([earliest, Math.min(latest + before.grace_s, end[1])], this.#faultTimes);
    const start = fault ?? [earliest, Math.min(latest, end[1])];
    const untested = causeTime([before.certainUntil, earliest], this.#faultTimes);
    const start_s = middle([(untested ?? start)[0], start[1]]);
    return { start_s, length_s: Math.max(0, middle(end) - start_s), old_leader: before.leader, next_leader };
  }
}

/** @param {LeaderWatch} watch @param {number} now @param {string} kind @param {any} fields */
function noteLeaderEvent(watch, now, kind, fields) {
  const hasRound = Number.isInteger(fields?.round); // other implementations' messages have no rounds
  if (kind === "send" && hasRound && fields.type === "Append") watch.sentHeartbeat(now, fields.round);
  else if (kind === "deliver" && hasRound && fields.type === "AppendReply") {
    if (fields.ok && fields.term === watch.term) watch.acknowledged(now, fields.src, fields.round, fields.index);
  } else if (kind === "write" && fields.entries.length)
    watch.appended(now, fields.first_index + fields.entries.length - 1);
  else if (kind === "request" && fields[1].type === "TransferLeadership") watch.transferRequested(now, fields[0]);
  else if (kind === "outcome") watch.requestEnded(now, fields[0]);
}

/**
 * Return the part of the window in which something was done to the cluster, or null if nothing was.
 * @param {Window} window @param {readonly number[]} times @returns {Window | null}
 */
function causeTime([earliest, latest], times) {
  const inside = times.filter((time) => earliest <= time && time <= latest);
  return inside.length ? [inside[0], inside[inside.length - 1]] : null;
}

/** @param {Window} window */
const middle = ([earliest, latest]) => (earliest + latest) / 2;
