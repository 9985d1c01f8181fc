/**
 * Validates values against the shapes in event_schema.js. Each check is compiled once because a trace can contain
 * millions of values.
 */

import { OBJECTS } from "./event_schema.js";

/** @typedef {(value: any) => boolean} Validator */

/** @param {any} value */
const isMap = (value) => value !== null && typeof value === "object" && !Array.isArray(value);

/** @type {Record<string, Validator>} */
const TYPES = {
  str: (value) => typeof value === "string",
  int: Number.isInteger,
  bool: (value) => typeof value === "boolean",
  list: Array.isArray,
  null: (value) => value === null,
  anything: (value) => value !== undefined,
  map: isMap,
  typed: (value) => isMap(value) && typeof value.type === "string" && matchesType(value),
};

/** Compile a shape into a function that validates a value. @param {any} shape @returns {Validator} */
export function checker(shape) {
  if (typeof shape === "string")
    return TYPES[shape] ?? ((value) => isMap(value) && value.type === shape && matchesType(value));
  if ("all" in shape) {
    const fits = checker(shape.all);
    return (value) => Array.isArray(value) && value.every(fits);
  }
  if ("any" in shape) {
    const alternatives = shape.any.map(checker);
    return (value) => alternatives.some((/** @type {Validator} */ fits) => fits(value));
  }
  const itemChecks = shape.each.map(checker);
  return (value) =>
    Array.isArray(value) &&
    value.length === itemChecks.length &&
    itemChecks.every((/** @type {Validator} */ fits, /** @type {number} */ index) => fits(value[index]));
}

/** Compile the shapes for an object's keys into a single check. @param {Record<string, any>} shapes @returns {Validator} */
export function objectChecker(shapes) {
  const parts = Object.entries(shapes).map(([key, shape]) => ({ key, fits: checker(shape) }));
  return (object) => parts.every(({ key, fits }) => fits(object[key]));
}

const OBJECT_CHECKS = new Map(Object.entries(OBJECTS).map(([name, shapes]) => [name, objectChecker(shapes)]));

/**
 * Return whether an object has the keys that its type requires. Objects of unknown types always pass.
 * @param {any} value @returns {boolean}
 */
const matchesType = (value) => OBJECT_CHECKS.get(value.type)?.(value) ?? true;
