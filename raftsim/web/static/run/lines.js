/**
 * Stores the lines of a trace. Each full part is joined into a single string, because the garbage collector would
 * otherwise have to scan a million strings over and over.
 */

/** The number of lines in a part. Lines are stored and discarded one part at a time. */
export const PART = 1000;

export class Lines {
  /** @type {string[]} */
  #parts = [];
  /** The lines after the last full part. @type {string[]} */
  #newest = [];
  /** The most recently read part. */
  #read = { part: "", lines: [""] };

  /** @param {string} line */
  push(line) {
    this.#newest.push(line);
    if (this.#newest.length < PART) return;
    this.#parts.push(this.#newest.join("\n"));
    this.#newest = [];
  }

  /** @param {number} index zero-based */
  at(index) {
    const part = this.#parts[Math.floor(index / PART)];
    if (part === undefined) return this.#newest[index % PART];
    if (part !== this.#read.part) this.#read = { part, lines: part.split("\n") };
    return this.#read.lines[index % PART];
  }

  /** Discard this many of the oldest parts. @param {number} parts */
  forget(parts) {
    this.#parts.splice(0, parts);
  }
}
