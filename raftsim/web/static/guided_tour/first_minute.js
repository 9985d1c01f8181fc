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
    stop(stored, "This server stores a value for you: x = 5. But machines break. Touch the server to destroy it.", {
      touch: ["n1"],
    }),
    stop(lost, "x is gone, and nobody answers. One server is not enough.", { label: "Take three servers" }),
  ];
}

/** @param {Run} run @param {string} guess the server that the user clicked last, or "" if none */
export function threeServers(run, guess) {
  const [waiting, elected, copied, replaced] = run.markers.by.caption;
  const [first, second] = run.markers.by.election.map((seq) => run.node(seq));
  const without_s = run.time(run.markers.by.election[1]) - run.time(copied);
  const verdict = guess === first ? "Right! " : guess && "No. ";
  return [
    stop(
      waiting,
      `Three servers can keep three copies. So that the copies agree, they elect one leader. Each waits for a random
      time, its arc, and then asks for votes. Touch the one that will ask first.`,
      { touch: [...run.names.ids.keys()] },
    ),
    stop(elected, `${verdict}${first} had the shortest arc. It asked first, got a majority of the votes, and leads.`, {
      meanwhile: "The arcs run out …",
      label: "Store x = 5",
    }),
    stop(copied, `The leader has copied x = 5 to the others. Now destroy the leader: touch ${first}.`, {
      meanwhile: "The leader takes the value, and sends it on …",
      touch: [first],
    }),
    stop(
      replaced,
      `${second} leads after ${without_s.toFixed(1)} s, and x is still 5. Two of three are a majority, so they could
      elect a new leader by themselves. That is Raft, slowed down.`,
      { meanwhile: "Nobody leads. The others hear nothing, so their arcs run out …" },
    ),
  ];
}
