/** The guided tour's lessons: the two opening lessons, then the lectures. All but the first end with a challenge. */

import { at } from "../cluster/log.js";
import { oneServer, threeServers } from "./first_minute.js";
import { LECTURES } from "./lectures.js";

/** @typedef {import("./stops.js").Lesson} Lesson */
/** @typedef {import("./task.js").Facts} Facts */

/** @param {Facts} facts */
const stopsWrites = ({ dead, isAnswered }) => dead >= 2 && !isAnswered;

/** Return whether a write was committed even though its outcome wasn't ok. @param {Facts} facts */
function commitsUnanswered({ run, state: { committed }, calls }) {
  const values = Array.from({ length: committed.last }, (_, before) => {
    const place = at(committed, before + 1);
    return place && run.variants.text(before + 1, place);
  });
  return calls.some(({ says, outcome }) => outcome !== "ok" && values.includes(says));
}

/** What the tour adds to each lecture, keyed by name. @type {Record<string, Pick<Lesson, "unnamed" | "task">>} */
const SCENES = {
  election: {
    unnamed: ["term", "log"],
    task: {
      says: "Make the dead server the leader again.",
      isSolved: ({ state, start }) =>
        [...state.servers].some(([name, { role }]) => role === "leader" && !start.has(name)),
      moral: "No server is special. Any of them can lead, once it has caught up.",
    },
  },
  "split-vote": {
    unnamed: ["log"],
    task: {
      says: "Are four servers safer than three? Stop all writes with as few kills as you can.",
      isSolved: stopsWrites,
      moral: "Two kills, as with three servers: a majority of four is three. So clusters have an odd size.",
    },
  },
  replication: {
    unnamed: ["log"],
    task: {
      says: "Try to make the cluster forget x. Kill all servers, then start enough of them to get an answer.",
      reads: true,
      isSolved: ({ mostDead, isAnswered }) => mostDead === 3 && isAnswered,
      moral: "A committed entry is on the disks of a majority, so it outlasts even the death of all.",
    },
  },
  conflict: {
    task: {
      says: "Make a server throw an entry away.",
      cuts: true,
      isSolved: ({ state, since }) => [...state.servers.values()].some(({ cut }) => cut && cut.time > since),
      moral: "The entry never had a majority, and its client never had an ok.",
    },
  },
  "figure-8": {
    task: {
      says: "Get a value committed although its client gets no ok.",
      isSolved: commitsUnanswered,
      moral: "So “unknown” does not mean “failed”: a later leader may still commit the entry.",
    },
  },
  membership: {
    task: {
      says: "Kill three of these five servers, and keep the writes going.",
      isSolved: ({ dead, isAnswered }) => dead === 3 && isAnswered,
      moral: "Only members count for a majority. So remove a dead server before the next one dies.",
    },
  },
  reads: {
    task: {
      says: "Make the leader leave a read unanswered, although it has the value.",
      cuts: true,
      reads: true,
      isSolved: ({ isAnswered }) => !isAnswered,
      moral: "Without a majority it cannot know that its value is still the newest one.",
    },
  },
};

/** @type {Lesson[]} */
export const LESSONS = [
  { name: "one-server", title: "One server", run: "one-server", isPlain: true, stops: oneServer },
  {
    name: "three-servers",
    title: "Three servers",
    run: "three-servers",
    isPlain: true,
    stops: threeServers,
    task: {
      says: "Stop all writes with as few kills as you can.",
      isSolved: stopsWrites,
      moral: "One of three is no majority. Three servers survive one failure, and five survive two.",
    },
  },
  ...LECTURES.map((scene) => ({ ...scene, ...SCENES[scene.name] })),
];

/** Maps lesson names from earlier releases to current ones, so old links still work. @type {Record<string, string>} */
export const RENAMED = {
  "leader-crash": "three-servers",
  "leader-isolated": "conflict",
  "remove-dead-peer": "membership",
  "without-the-rule": "figure-8",
};
