/**
 * Adapts a lecture for someone who takes the tour alone. A lecturer can ask the class a question, but here the reader
 * picks an answer. Stops that only announce a client's request are skipped.
 */

import { stopsOf } from "./stops.js";

/** @typedef {import("./stops.js").Stop} Stop */
/** `question` is part of the question's text, and `correct` is one of the `guesses`. */
/** @typedef {{question: string, guesses: string[], correct: string}} Quiz */

/** @type {Quiz[]} */
const QUIZZES = [
  { question: "will ask for votes first", guesses: ["Longest arc", "Shortest arc"], correct: "Shortest arc" },
  { question: "How many votes does it need", guesses: ["One", "Two", "Three"], correct: "Two" },
  { question: "What will the others do", guesses: ["Wait for it", "Hold an election"], correct: "Hold an election" },
  { question: "Who wins", guesses: ["n1", "n2", "Neither"], correct: "Neither" },
  { question: "Can this go on forever", guesses: ["Likely", "Unlikely"], correct: "Unlikely" },
  { question: "respond to the client now", guesses: ["Yes", "No"], correct: "No" },
  { question: "Is the value lost", guesses: ["Yes", "No"], correct: "No" },
  { question: "Will this write be committed", guesses: ["Yes", "No"], correct: "No" },
  { question: "Whose entry survives", guesses: ["Old leader's", "New leader's"], correct: "New leader's" },
  { question: "Is it committed", guesses: ["Yes", "No"], correct: "No" },
  { question: "Who votes for it", guesses: ["A majority", "Too few"], correct: "Too few" },
  { question: "How should it respond", guesses: ["Return 5", "Wait"], correct: "Wait" },
  { question: "How many servers make a majority", guesses: ["Two", "Three"], correct: "Three" },
  { question: "agree to its removal", guesses: ["Yes", "No"], correct: "No" },
  { question: "still accept a write", guesses: ["Yes", "No"], correct: "Yes" },
];

/**
 * Return a lecture's stops for the tour.
 * @param {import("../run/run.js").Run} run @param {string} guess the answer that the user just picked, or "" if none
 * @returns {Stop[]}
 */
export function quizStops(run, guess) {
  const stops = stopsOf(run).filter(({ seq }) => run.kind(seq) !== "request");
  const quizzes = stops.map(({ text, isQuestion }) =>
    isQuestion ? QUIZZES.find(({ question }) => text.includes(question)) : undefined,
  );
  return stops.map((stop, index) => ({
    ...stop,
    text: feedback(quizzes[index - 1], guess) + stop.text,
    guesses: quizzes[index]?.guesses ?? [],
    label: stop.isQuestion && !quizzes[index] ? "Show the answer" : "",
  }));
}

/** @param {Quiz | undefined} quiz the previous stop's quiz @param {string} guess */
function feedback(quiz, guess) {
  if (!quiz?.guesses.includes(guess)) return "";
  return guess === quiz.correct ? "Correct! " : "Not quite. ";
}
