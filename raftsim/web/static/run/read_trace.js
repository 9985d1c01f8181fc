/** Reads a plain or gzipped trace line by line, from a file or a server. */

import { count } from "../page/number_format.js";
import { BadTrace } from "../trace/trace_format.js";
import { Run } from "./run.js";

const MAX_LINE = 64 << 20; // in characters
const MAX_BYTES = 2 ** 30; // after decompression
const SLICE_MS = 30; // how long to read before letting the browser render
const FIRST_REPORT_MS = 100; // delay before the first progress report
// Factor by which the elapsed time must grow between progress reports, since each report redraws the whole page.
const REPORT_BACKOFF = 2;

/**
 * Read an entire trace. Throws BadTrace, which includes the line number if a line is invalid.
 * @param {ReadableStream<Uint8Array<ArrayBuffer>>} bytes @param {(run: Run) => void} progress called periodically
 * @returns {Promise<Run>}
 */
export async function readTrace(bytes, progress) {
  /** @type {Run | null} */
  let run = null;
  let lineNumber = 0;
  const startedAt = performance.now();
  let yieldedAt = startedAt;
  let nextReport_ms = FIRST_REPORT_MS;
  for await (const batch of lines(bytes)) {
    for (const line of batch) {
      lineNumber += 1;
      try {
        if (run) run.add(line);
        else run = new Run(line);
      } catch (error) {
        if (error instanceof BadTrace) throw new BadTrace(`Line ${lineNumber}: ${error.message}.`);
        throw error;
      }
    }
    if (run && performance.now() - yieldedAt > SLICE_MS) {
      if (yieldedAt - startedAt > nextReport_ms) {
        progress(run);
        nextReport_ms = (yieldedAt - startedAt) * REPORT_BACKOFF;
      }
      await yieldToBrowser();
      yieldedAt = performance.now();
    }
  }
  if (!run) throw new BadTrace("The file is empty.");
  if (!run.ending) throw new BadTrace(`The trace is incomplete: the file ends after ${count(run.count, "event")}.`);
  return run;
}

/** Let the browser render and handle input. This avoids timers, which would wait at least 4 ms each time. */
function yieldToBrowser() {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resume) => {
    port1.onmessage = () => {
      port1.close();
      resume(null);
    };
    port2.postMessage(null);
  });
}

/**
 * Split the stream into lines, yielding one array of lines per chunk.
 * @param {ReadableStream<Uint8Array<ArrayBuffer>>} bytes
 */
async function* lines(bytes) {
  const decoder = new TextDecoder();
  let rest = "";
  let size = 0;
  for await (const chunk of decompressed(bytes)) {
    size += chunk.length;
    if (size > MAX_BYTES) throw new BadTrace(`The trace exceeds the web UI's size limit of ${MAX_BYTES >> 20} MiB.`);
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    if (rest.length > MAX_LINE) throw new BadTrace(`The trace contains a line longer than ${MAX_LINE >> 20} MiB.`);
    yield lines;
  }
  if (rest) yield [rest];
}

/** Decompress gzip data, and pass anything else through. @param {ReadableStream<Uint8Array<ArrayBuffer>>} bytes */
async function* decompressed(bytes) {
  const reader = bytes.getReader();
  const first = await read(reader);
  if (first.value?.[0] !== 0x1f || first.value[1] !== 0x8b) return yield* chunks(reader, first);
  const compressed = new ReadableStream({
    start: (stream) => stream.enqueue(first.value),
    pull: async (stream) => {
      const { value, done } = await reader.read();
      if (done) stream.close();
      else stream.enqueue(value);
    },
    cancel: () => reader.cancel(),
  });
  const plain = compressed.pipeThrough(new DecompressionStream("gzip")).getReader();
  yield* chunks(plain, await read(plain));
}

/** @typedef {ReadableStreamDefaultReader<Uint8Array<ArrayBuffer>>} Reader */

/**
 * Yield the first chunk, which has already been read, and then the rest.
 * @param {Reader} reader @param {Awaited<ReturnType<Reader["read"]>>} first
 */
async function* chunks(reader, first) {
  try {
    for (let next = first; !next.done; next = await read(reader)) yield next.value;
  } finally {
    void reader.cancel().catch(() => {});
  }
}

/** Read the next chunk, converting any error to BadTrace. @param {Reader} reader */
async function read(reader) {
  try {
    return await reader.read();
  } catch {
    throw new BadTrace("Can't read the whole file. It's corrupt or truncated.");
  }
}
