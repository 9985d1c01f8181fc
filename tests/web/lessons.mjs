/**
 * `node lessons.mjs SOLUTIONS`: the stops of all lessons and decisions, and the results of these moves in the tasks, as
 * JSON, with the arcs that are missing or wrong. It asks for each trace with a line on stdout, `{name}` or
 * `{scenario, seed}`, and reads it from stdin.
 */
import { createInterface } from "node:readline";

globalThis.matchMedia = () => ({ addEventListener() {} });
const page = (path) => import(`../../raftsim/web/static/${path}.js`);
const { readTrace } = await page("run/read_trace");
const { timerEnd } = await page("run/elections");
const { DECISIONS } = await page("guided_tour/decisions");
const { LESSONS } = await page("guided_tour/lessons");
const { stopsOf } = await page("guided_tour/stops");
const { lastStep, Task } = await page("guided_tour/task");

const input = createInterface({ input: process.stdin });
const lines = input[Symbol.asyncIterator]();
async function load(wish) {
  console.log(JSON.stringify(wish));
  return readTrace(new Blob([JSON.parse((await lines.next()).value)]).stream(), () => {});
}

/** Compares the arcs from the first caption to the last one with the run: an arc ends when its server asks for votes. */
function judgeArcs(run, arcs) {
  const { caption } = run.markers.by;
  for (let seq = caption[0]; seq < caption.at(-1); seq++) {
    const [time, next] = [run.time(seq), run.time(seq + 1)];
    if (next === time) continue; // the web UI shows only the last event of an instant
    const state = run.stateAfter(seq);
    for (const [name, { up, role }] of state.servers) {
      if (!up || role === "leader") continue;
      const ends = timerEnd(name, { run, state, seq, time });
      const { kind, node, fields } = run.event(seq + 1);
      const asks = node === name && kind === "role" && fields.role.endsWith("candidate");
      arcs.ended += Number(asks);
      if (ends === null || ends < next - 1e-5 || (asks && ends > next + 1e-5))
        arcs.wrong.push(`${run.header.name}: ${name} at ${time}, until ${ends}`);
    }
  }
}

const solutions = JSON.parse(process.argv[2]);
const told = { stops: {}, moves: {}, arcs: { ended: 0, wrong: [] } };
for (const { name, run: file, stops = stopsOf, task: goal, decision } of [...LESSONS, ...DECISIONS]) {
  const run = await load({ name: file });
  told.stops[name] = stops(run, "");
  judgeArcs(run, told.arcs);
  if (decision) told.stops[`wrong ${name}`] = stops(await load({ name: `${file}/${decision.mutant}` }), "");
  if (!goal) continue;
  const task = new Task(goal, run, (scenario, seed) => load({ scenario, seed }));
  told.moves[name] = [];
  let touched = "";
  for (const word of solutions[name].split(" ")) {
    const servers = [...task.run.stateAfter(lastStep(task.run)).servers];
    touched =
      word === "same" ? touched : (servers.find(([, { up, role }]) => word === (up ? role : "dead"))?.[0] ?? word);
    if (!task.isSolved) told.moves[name].push(await task.move(touched));
  }
}
console.log(JSON.stringify({ told }));
input.close();
