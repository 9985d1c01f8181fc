/** Stands in for the worker in which Python simulates a cluster. The test calls `start` or `fail`. */

const OFFER = { steps: ["crash"], script: "", holds: {}, speed: 1 };
/** @type {((text: string) => void)[]} */
const waiting = [];

self.onmessage = async ({ data: { number, path, body } }) => {
  const send = (/** @type {string} */ text) => postMessage({ number, text });
  if (path === "actions") return waiting.push(send);
  if (path === "verdict") return send('{"verdict": null}');
  if (path === "recorded") return send(await recordedRun());
  if (path !== "search") return send(JSON.stringify({ told: `${path} ${body}`, script: "name: by-hand\n" }));
  const { scenario, seed, mutant } = JSON.parse(body);
  self.played = [scenario, seed, mutant];
  send(await recordedRun());
};
postMessage({ progress: 0.25 });

async function recordedRun() {
  const { body } = await fetch("tour/leader-crash.jsonl.gz");
  return new Response(body.pipeThrough(new DecompressionStream("gzip"))).text();
}

/** Start a live trace with the first events of a recorded run. */
self.start = async () => {
  postMessage({ lines: (await recordedRun()).split("\n", 400).join("\n") });
  for (const send of waiting) send(JSON.stringify(OFFER));
};

self.fail = () => postMessage({ failure: "This browser has no WebAssembly." });
