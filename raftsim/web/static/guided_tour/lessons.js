/** The guided tour's lessons: two opening lessons, the lectures, and a removal. All but the first end with a challenge. */

import { at } from "../cluster/log.js";
import { oneServer, threeServers } from "./first_minute.js";
import { LECTURES } from "./lectures.js";
import { quizStops } from "./quizzes.js";

/** @typedef {import("./stops.js").Lesson} Lesson */
/** @typedef {import("./task.js").Facts} Facts */

/** @param {Facts} facts */
const stopsWrites = ({ dead, isAnswered }) => dead >= 2 && !isAnswered;

/** Return whether a write was committed even though its outcome wasn't ok. @param {Facts} facts */
function commitsUnanswered({ run, state: { committed }, calls }) {
  const values = Array.from({ length: committed.last }, (_, offset) => {
    const entry = at(committed, offset + 1);
    return entry && run.variants.text(offset + 1, entry);
  });
  return calls.some(({ says, outcome }) => outcome !== "ok" && values.includes(says));
}

/** What the tour adds to each lecture, keyed by name. @type {Record<string, Pick<Lesson, "unnamed" | "task">>} */
const LECTURE_EXTRAS = {
  election: {
    unnamed: ["term", "log"],
    task: {
      prompt: "Get the dead server elected leader again.",
      isSolved: ({ state, start }) =>
        [...state.servers].some(([name, { role }]) => role === "leader" && !start.has(name)),
      takeaway: "No server is special. Any of them can become the leader once it has caught up.",
    },
  },
  "split-vote": {
    unnamed: ["log"],
    task: {
      prompt: `Are four servers safer than three? Stop the cluster from accepting writes by killing as few servers as
        possible.`,
      isSolved: stopsWrites,
      takeaway: `It takes two kills, just as with three servers, because a majority of four is three. That's why
        clusters usually have an odd number of servers.`,
    },
  },
  replication: {
    unnamed: ["log"],
    task: {
      prompt: "Try to make the cluster forget x. Kill every server, then restart enough of them to get a response.",
      reads: true,
      isSolved: ({ mostDead, isAnswered }) => mostDead === 3 && isAnswered,
      takeaway: "A committed entry is on disk on a majority of the servers, so it survives even if they all crash.",
    },
  },
  conflict: {
    task: {
      prompt: "Make a server discard an entry from its log.",
      isolates: true,
      isSolved: ({ state, since }) => [...state.servers.values()].some(({ cut }) => cut && cut.time > since),
      takeaway: "That entry never reached a majority, so the client was never told that its write succeeded.",
    },
  },
  "figure-8": {
    task: {
      prompt: "Get a write committed without the client ever finding out that it succeeded.",
      isSolved: commitsUnanswered,
      takeaway: "“Unknown” doesn't mean “failed.” A later leader can still commit the entry.",
    },
  },
  membership: {
    task: {
      prompt: "Kill three of these five servers without stopping writes.",
      isSolved: ({ dead, isAnswered }) => dead === 3 && isAnswered,
      takeaway: "Only members count toward a majority, so remove a dead server before the next one fails.",
    },
  },
  reads: {
    task: {
      prompt: "Stop the leader from answering a read, even though it has the value.",
      isolates: true,
      reads: true,
      isSolved: ({ isAnswered }) => !isAnswered,
      takeaway: "Without hearing from a majority, the leader can't be sure that its value is still the latest.",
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
      prompt: "Stop the cluster from accepting writes by killing as few servers as possible.",
      isSolved: stopsWrites,
      takeaway: `One out of three isn't a majority. A three-server cluster can survive one failure, and a five-server
        cluster can survive two.`,
    },
  },
  ...LECTURES.map((lecture) => ({ ...lecture, stops: quizStops, ...LECTURE_EXTRAS[lecture.name] })),
  // Links refer to lessons by position, so new lessons go at the end.
  {
    name: "remove-dead-peer",
    title: "Removing a dead peer",
    run: "dead-peer",
    stops: quizStops,
    unnamed: ["term", "log"],
    task: {
      prompt: "Get three servers running that still can't accept a write.",
      isSolved: ({ dead, isAnswered }) => dead === 2 && !isAnswered,
      takeaway: "A removed server has no vote, even when it's running again. An operator has to add it back.",
    },
  },
];
