/** Formats numbers, counts, and durations for display. */

/**
 * Format an integer with commas. This avoids `Intl`, which has to load locale data on first use.
 * @param {number} number
 */
export const digits = (number) => String(number).replace(/\B(?=(?:\d{3})+$)/g, ",");

/** Format a count with its noun, such as "3 events". @param {number} number @param {string} noun */
export const count = (number, noun) => `${digits(number)} ${noun}${number === 1 ? "" : "s"}`;

/** Format a duration in µs, ms, or s, whichever fits best. @param {number} seconds */
export function duration(seconds) {
  if (seconds < 0.00095) return `${Math.round(seconds * 1e6)} µs`;
  if (seconds < 0.0995) return `${Number((seconds * 1000).toPrecision(2))} ms`;
  if (seconds < 0.9995) return `${Math.round(seconds * 1000)} ms`;
  return `${seconds.toFixed(seconds < 10 ? 2 : 1)} s`;
}
