/** Builds terminal commands that replay a run, for when the web UI has no server. */

import { h } from "../page/dom.js";

/** @typedef {import("../run/run.js").Run} Run */

const PROGRAM = ".py";
const TESTED = /^-(exec|lab)=/; // prefix of a program or lab solution tested with `raftsim test`
const STOPPED = "stopped"; // the verdict of a cluster that was saved after manual actions

/** Return whether the scenario and seed are enough to reproduce the run. @param {Run} run */
export function isRepeatable({ served, ending, header: { file } }) {
  if (served || ending?.verdict === STOPPED) return false; // manual actions aren't in the scenario
  return !file.endsWith(PROGRAM) && !TESTED.test(file); // never let an untrusted trace choose which program to run
}

/**
 * Return the command and a link that downloads the scenario exactly as it was run. Someone reading a report may not
 * have the file, or may have a different version of it.
 * @param {string} name @param {Run} run @param {string} mutant
 */
export function terminalCommand(name, { header: { file, scenario, seed } }, mutant) {
  const saved = scenario ? fileName(file) : file; // swarm runs have no file
  const line = `raftsim ${name} ${quoted(saved)} -seed=${seed}${mutant && ` -mutant=${quoted(mutant)}`}`;
  const copy = h("button", { type: "button", click: () => navigator.clipboard.writeText(line) }, "Copy");
  const instructions = h("p", {}, "In a terminal: ", h("code", {}, line), " ", copy);
  return scenario ? [h("p", {}, "Save ", downloadLink(scenario, saved), " first."), instructions] : [instructions];
}

/** Return a safe filename for a scenario. `file` can be a name, a path, or empty. @param {string} file */
function fileName(file) {
  const [name] = /[\w][\w.-]*$/.exec(file.replace(/\.ya?ml$/, "")) ?? [];
  return `${file.startsWith("-") || !name ? "scenario" : name}.yaml`;
}

/**
 * Return a link that downloads a scenario.
 * @param {string} scenario @param {string} name @param {string} label
 */
export function downloadLink(scenario, name, label = name) {
  const href = URL.createObjectURL(new Blob([scenario], { type: "text/yaml" }));
  return h("a", { class: "button", href, download: name }, label);
}

/** Quote an argument for the shell. It may come from an untrusted trace. @param {string} argument */
const quoted = (argument) => (/^[\w./][\w./-]*$/.test(argument) ? argument : `'${argument.replaceAll("'", `'\\''`)}'`);
