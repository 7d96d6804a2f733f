// Detects endless loops from a second thread. If a plugin blocks the event loop for seconds, it prints the location and
// kills the process.

import { readFileSync, readlinkSync } from "node:fs";
import { Worker } from "node:worker_threads";
import { type Finding, formatFinding } from "./finding.ts";

/** Uninterrupted CPU time after which a loop counts as endless. */
const ENDLESS_MS = 5_000;
const CHECK_MS = 250;
const MAX_TEXT_BYTES = 4_096;

/** The worker's source is inline, because the sources and the bundle have no file in common. */
const PROGRAM = `
const { workerData } = require("node:worker_threads");
const { readFileSync, writeSync } = require("node:fs");
const { turns, text, endlessMs, lookMs, clock } = workerData;
const all = () => { const { user, system } = process.cpuUsage(); return (user + system) / 1000; };
const cpuMs = () => clock === undefined ? all() : Number(readFileSync(clock, "utf8").split(" ")[0]) / 1e6;
let seen = -1, sinceMs = 0;
for (;;) {
  Atomics.wait(turns, 1, 0, lookMs);
  const now = Atomics.load(turns, 0);
  if (now !== seen || turns[2] === 0) { seen = now; sinceMs = cpuMs(); }
  else if (cpuMs() - sinceMs > endlessMs) {
    writeSync(2, new TextDecoder().decode(Uint8Array.from(text).slice(0, turns[2])) + "\\n");
    process.kill(process.pid, "SIGKILL");
  }
}`;

/**
 * Memory shared with the worker. Slot 0 counts turns of the event loop. Slot 1 is only waited on. Slot 2 is the length
 * of `text`, or 0 while no plugin runs.
 */
const turns = new Int32Array(new SharedArrayBuffer(12));
const text = new Uint8Array(new SharedArrayBuffer(MAX_TEXT_BYTES));
let worker: Worker | undefined;

/** The Linux file whose first field is this thread's CPU time in nanoseconds; undefined elsewhere. */
export function threadClock(): string | undefined {
  try {
    const clock = `/proc/${readlinkSync("/proc/thread-self")}/schedstat`;
    readFileSync(clock);
    return clock;
  } catch {
    return undefined;
  }
}

/** Global, because a plugin's test may load another copy of the kit. */
const PRINTS_JSON = Symbol.for("systole.watchdog.json");

/** Makes the finding the last line of stderr, as JSON, for a parent process to read. */
export function printFindingAsJson(): void {
  Reflect.set(globalThis, PRINTS_JSON, true);
}

/** Arms the watchdog. `finding` is printed if the plugin never yields. */
export function armWatchdog(finding: Finding): void {
  const message = PRINTS_JSON in globalThis ? `\n${JSON.stringify(finding)}` : formatFinding(finding);
  const bytes = new TextEncoder().encode(message).subarray(0, MAX_TEXT_BYTES);
  text.set(bytes);
  Atomics.store(turns, 2, bytes.length);
  if (worker !== undefined) return;
  const workerData = { turns, text, endlessMs: ENDLESS_MS, lookMs: CHECK_MS, clock: threadClock() };
  worker = new Worker(PROGRAM, { eval: true, workerData });
  worker.unref();
}

export function feedWatchdog(): void {
  Atomics.add(turns, 0, 1);
}

export function disarmWatchdog(): void {
  Atomics.store(turns, 2, 0);
}
