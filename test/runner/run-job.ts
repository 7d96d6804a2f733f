// Runs the process of one job, and judges how it ended.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  watch,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { withSourcePositions } from "./bundle.ts";
import type { Job } from "./jobs.ts";
import { readRecords, type TestRecord } from "./records.ts";
import { ROOT } from "./suites.ts";

export interface JobResult {
  readonly job: Job;
  readonly records: readonly TestRecord[];
  readonly elapsedMs: number;
  /** Of the process and all descendants that were waited for. */
  readonly cpuMs: number;
  /** The directory with its output and the logs of its nodes. Kept only after a failure. */
  readonly logs: string | undefined;
}

const NAMESPACES = ["unshare", "--mount", "--net", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"];
const WITHOUT_REAL_TIME = ["setpriv", "--bounding-set", "-sys_nice"];
/** All cores are busy, so the collector's helper threads would only wait for each other. */
const GC_FLAG = "--single-threaded-gc";
/** Shards compute, and most of their objects are short-lived. */
const SHARD_FLAGS = ["--min-semi-space-size=32", "--max-semi-space-size=32"];
const OUTPUT_SHOWN_CHARACTERS = 4_000;
const RECORDS_FILE = "records.jsonl";

const succeeds = ([program = "", ...args]: readonly string[]): boolean => spawnSync(program, args).status === 0;
const CAN_ISOLATE = succeeds([...NAMESPACES, "ip", "link", "set", "lo", "up"]);
/** An ordinary user cannot drop the capability, and does not have it. */
const CAN_DROP_REAL_TIME = succeeds([...WITHOUT_REAL_TIME, "true"]);

/** The process groups of running jobs. */
const groups = new Set<number>();
process.once("exit", () => groups.forEach(killGroup));

function killGroup(group: number): void {
  try {
    process.kill(-group, "SIGKILL");
  } catch {
    // Its last process has exited.
  }
}

function commandOf(job: Job, program: string, logs: string): string[] {
  const isolated = job.isolated && CAN_ISOLATE;
  const mode = isolated ? "isolated" : job.background ? "background" : "plain";
  const tsxCache = join(dirname(program), "tsx-cache");
  return [
    isolated ? NAMESPACES : [],
    !job.realTime && CAN_DROP_REAL_TIME ? WITHOUT_REAL_TIME : [],
    ["bash", join(import.meta.dirname, "job.sh"), join(logs, "times"), tsxCache, mode],
    process.execPath,
    GC_FLAG,
    job.files.length > 1 || job.patient ? SHARD_FLAGS : [],
    `--test-reporter=${join(import.meta.dirname, "reporter.mjs")}`,
    `--test-reporter-destination=${join(logs, RECORDS_FILE)}`,
    program,
  ].flat();
}

/** Resolves with what went wrong, if the process did not exit with 0 in time. */
async function runProcess(job: Job, program: string, logs: string): Promise<string | undefined> {
  // A short name, because the path of a socket has at most 107 bytes. Services and sandboxes run as other users.
  const scratch = mkdtempSync(join(tmpdir(), "s"));
  chmodSync(scratch, 0o1777);

  // Node.js parses the extra certificates at every start, and the tests start thousands of processes.
  const { NODE_TEST_CONTEXT: _, NODE_EXTRA_CA_CERTS, ...inherited } = process.env;
  const env = { ...inherited, ...(job.online && { NODE_EXTRA_CA_CERTS }), TMPDIR: scratch, SYSTOLE_TEST_LOGS: logs };
  const output = openSync(join(logs, "output"), "w");
  const [command = "", ...args] = commandOf(job, program, logs);
  const child = spawn(command, args, { cwd: ROOT, env, stdio: ["ignore", output, output], detached: true });
  closeSync(output);
  await once(child, "spawn");
  const group = Number(child.pid);
  groups.add(group);

  const exited = once(child, "exit");
  if (job.background) await Promise.race([exited, job.background.othersEnded]);

  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    killGroup(group);
  }, job.timeoutMs);
  const progress = watch(logs, (_, name) => {
    if (name === RECORDS_FILE) timer.refresh();
  });
  const [code, signal] = await exited;

  progress.close();
  clearTimeout(timer);
  killGroup(group);
  groups.delete(group);
  // Unlike rmSync, this stays out of a file system that a failed test has left mounted.
  spawnSync("rm", ["-rf", "--one-file-system", scratch]);

  if (timedOut) return `was killed, because no test began or ended for ${job.timeoutMs / 1_000} s`;
  return code === 0 ? undefined : `exited with ${code ?? signal}`;
}

/** A failure of the process that no failed test accounts for. */
function processFailure(job: Job, records: readonly TestRecord[], exit: string | undefined): string | undefined {
  const has = (outcome: TestRecord["outcome"]): boolean => records.some((record) => record.outcome === outcome);
  if (!has("finished")) {
    const last = records.findLast(({ outcome }) => outcome === "started");
    return `${exit ?? "exited"}; last test seen to start: ${last ? `${last.name} (${last.file})` : "none"}`;
  }
  if (has("failed")) return undefined;
  if (exit !== undefined) return exit;

  const tested = records.filter(({ outcome }) => outcome === "passed" || outcome === "skipped").map(({ file }) => file);
  const empty = job.files.filter((file) => !tested.includes(file));
  return empty.length > 0 ? `ran no test of ${empty.join(", ")}` : undefined;
}

/** Adds up the output of the shell's `times`. */
function readCpuMs(path: string): number {
  const times = existsSync(path) ? [...readFileSync(path, "utf8").matchAll(/(\d+)m(\d+)[.,](\d{3})s/g)] : [];
  return times.reduce((sum, [, min, s, ms]) => sum + 60_000 * Number(min) + 1_000 * Number(s) + Number(ms), 0);
}

export async function runJob(job: Job, program: string, resultsDirectory: string): Promise<JobResult> {
  const logs = join(resultsDirectory, job.id);
  mkdirSync(logs, { recursive: true });

  const startMs = performance.now();
  const exit = await runProcess(job, program, logs);
  const times = { elapsedMs: performance.now() - startMs, cpuMs: readCpuMs(join(logs, "times")) };

  const records = readRecords(join(logs, RECORDS_FILE), job.files);
  const failure = processFailure(job, records, exit);
  if (failure !== undefined) {
    // node:test reports an error outside of all tests as a diagnostic.
    const errors = records.filter(({ outcome, text }) => outcome === "noted" && /^(Error|Warning)/.test(text ?? ""));
    const output = readFileSync(join(logs, "output"), "utf8").slice(-OUTPUT_SHOWN_CHARACTERS);
    const text = [...errors.map((error) => error.text), output].join("\n");
    records.push({ outcome: "failed", file: job.name, name: `the process ${failure}`, nesting: 0, text });
  }

  if (!records.some(({ outcome }) => outcome === "failed")) {
    rmSync(logs, { recursive: true });
    return { job, records, ...times, logs: undefined };
  }
  const located = records.map((record) =>
    record.outcome === "failed" ? { ...record, text: withSourcePositions(record.text ?? "") } : record,
  );
  return { job, records: located, ...times, logs };
}
