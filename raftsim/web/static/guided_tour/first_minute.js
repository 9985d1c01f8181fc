/**
 * The tour's two opening lessons: one server loses a value, and three servers keep it.
 *
 * The user advances by clicking servers. The scenarios are in raftsim/web/tour, and each note in them becomes a stop
 * here.
 */

import { stop } from "./stops.js";

/** @typedef {import("../run/run.js").Run} Run */

/** @param {Run} run */
export function oneServer(run) {
  const [stored, lost] = run.markers.by.caption;
  return [
    stop(stored, "This server is storing x = 5 for you. But machines fail. Click the server to see what happens.", {
      clickable: ["n1"],
    }),
    stop(lost, "The server is gone, and so is x. One server isn't enough.", { label: "Try three servers" }),
  ];
}

/** @param {Run} run @param {string} guess the server that the user clicked last, or "" if none */
export function threeServers(run, guess) {
  const [waiting, elected, copied, replaced] = run.markers.by.caption;
  const [first, second] = run.markers.by.election.map((seq) => run.node(seq));
  const failover_s = run.time(run.markers.by.election[1]) - run.time(copied);
  const feedback = guess === first ? "Correct! " : guess && "Not quite. ";
  return [
    stop(
      waiting,
      `With three servers, you can keep three copies. To keep those copies in sync, the servers elect a leader. The arc
      around each server is a random countdown. The arcs shrink at the same speed, and a server asks for votes when its
      arc is gone. Click the server you think will ask first.`,
      { clickable: [...run.names.ids.keys()] },
    ),
    stop(
      elected,
      `${feedback}${first} had the shortest timer, so it asked first. It won a majority of the votes and is now the
      leader.`,
      {
        transitionText: "The timers are counting down…",
        label: "Write x = 5",
      },
    ),
    stop(copied, `The leader has copied x = 5 to the other two servers. Now click ${first} to kill the leader.`, {
      transitionText: "The leader accepts the write and sends it to the other servers…",
      clickable: [first],
    }),
    stop(
      replaced,
      `${second} took over after ${failover_s.toFixed(1)} seconds, and x is still 5. Two out of three servers is a
      majority, so they were able to elect a new leader on their own. That's Raft in slow motion.`,
      { transitionText: "The leader is gone. The other servers stop hearing from it, so their timers run down…" },
    ),
  ];
}
