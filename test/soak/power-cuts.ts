// Crash consistency test. A kernel and its store run on an in-memory disk that records every write and sync, and power
// is cut at any of these points. A disk state that POSIX permits is written to a real directory, and a real node is
// started on it. The node must start, form its cluster, have every change acknowledged before the cut, and accept new
// ones.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as wait } from "node:timers/promises";
import { type Connection, connectApi } from "../../runtime/client/connection.ts";
import type { Element } from "../../runtime/kernel/cib/element.ts";
import { emptyCib } from "../../runtime/kernel/cib/version.ts";
import { createKernel, type Kernel } from "../../runtime/kernel/kernel.ts";
import type { CibEdit, KernelInput } from "../../runtime/kernel/messages.ts";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import { openStore, STORE_DIRECTORY } from "../../runtime/node/store/store.ts";
import { SystoleError } from "../../runtime/os/errors.ts";
import { eraRecords } from "../../runtime/services/roster/eras.ts";
import { freePort } from "../free-port.ts";
import { seeded, sha256 } from "../unit/kernel/cluster.ts";
import { CUT_KINDS, type CutKind, MemoryDisk } from "../unit/node/store/memory-disk.ts";

/** A node that has not formed its cluster by then never will, however busy the machine. */
const START_MS = 60_000;
const POLL_MS = 20;
/** Attempts for a node that a busy machine kept from starting, and the error that it reports then. */
const MAX_STARTS = 5;
const TOO_BUSY = /The transport did not open within \d+ ms/;
/** Long timeouts, because a busy machine is not what this campaign tests. */
const LONG_TIMEOUTS = { detectionTimeoutMs: 100, persistTimeoutMs: START_MS, mainSilenceMs: START_MS };
/** Changes per incarnation, and incarnations per disk. Every incarnation but the first starts from a cut. */
const CHANGES_PER_INCARNATION = 12;
const INCARNATIONS = 3;
/** Small, so that an incarnation has several generations of files. */
const ROTATE_BYTES = 6_000;
/** Fraction of the write points at which power is cut. */
const CUTS_PER_STEP = 0.25;
const COUNTER = "counter-";
const PATH = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

/** The disk state after a power cut, and the changes acknowledged by then. */
export interface Cut {
  readonly disk: MemoryDisk;
  readonly kind: CutKind;
  readonly acknowledged: readonly number[];
  readonly about: string;
}

/** The change with that number. Its length varies, so that records straddle sectors in every way. */
function countEdit(number: number, padding: number): CibEdit {
  const path = [...PATH, { name: "nvpair", id: `${COUNTER}${number}` }];
  return { edit: "set", path, attributes: { name: `${COUNTER}${number}`, value: `1${"0".repeat(padding)}` } };
}

/** One incarnation of a node's kernel and store, as far as changes need it. */
class NodeIncarnation {
  readonly kernel: Kernel;
  readonly answered: (id: string) => void;
  readonly persist: (records: Parameters<Awaited<ReturnType<typeof openStore>>["persist"]>[0]) => Promise<void>;
  #nowMs = 0;

  constructor(store: Awaited<ReturnType<typeof openStore>>, answered: (id: string) => void) {
    const nodes = [{ id: 1, name: "n1", votes: 1 }];
    const quorum = {
      nodes,
      mode: "majority" as const,
      fencing: true,
      acceptLoss: false,
    };
    const config = {
      self: 1,
      quorum: () => quorum,
      eras: eraRecords(() => []),
      hash: sha256,
      validateConfiguration: () => [],
    };
    this.kernel = createKernel(config, { ...store.initial, cib: store.initial.cib ?? emptyCib() });
    this.answered = answered;
    this.persist = (records) => store.persist(records);
  }

  /** Processes one input and all its consequences. */
  async input(first: KernelInput): Promise<void> {
    const inputs = [first];
    for (let input = inputs.shift(); input !== undefined; input = inputs.shift()) {
      this.#nowMs += 1;
      for (const effect of this.kernel.step(input, this.#nowMs)) {
        if (effect.type === "persist") {
          await this.persist(effect.records);
          inputs.push({ type: "persisted", id: effect.id });
        } else if (effect.type === "answer" && effect.outcome.outcome === "done") this.answered(effect.requestId);
      }
    }
  }
}

/** The cuts of one seed, in the order in which they happened. */
export async function cutsOf(seed: number): Promise<readonly Cut[]> {
  const random = seeded(seed);
  const cuts: Cut[] = [];
  const acknowledged: number[] = [];
  let disk = new MemoryDisk();
  let number = 0;
  for (let incarnation = 1; incarnation <= INCARNATIONS; incarnation += 1) {
    disk.onStep = () => {
      if (random() >= CUTS_PER_STEP) return;
      const kind = CUT_KINDS[Math.floor(random() * CUT_KINDS.length)] ?? "torn";
      const about = `seed ${seed}, life ${incarnation}, cut ${cuts.length + 1} (${kind})`;
      cuts.push({ disk: disk.cut(random, kind), kind, acknowledged: [...acknowledged], about });
    };
    const store = await openStore("/state", { files: disk.files, rotateBytes: ROTATE_BYTES });
    const node = new NodeIncarnation(store, (id) => void acknowledged.push(Number(id.slice(1))));
    const member = { id: 1, incarnation, ...node.kernel.chain, featureLevel: 1 };
    await node.input({
      type: "view",
      view: { id: { number: incarnation, proposer: 1 }, members: [member], departures: [] },
    });
    const record = { who: "power", why: "cut" };
    for (let count = 0; count < CHANGES_PER_INCARNATION; count += 1, number += 1) {
      const edits = [countEdit(number, Math.floor(random() * 1_500))];
      await node.input({ type: "change", request: { id: `c${number}`, edits, ...record } });
    }
    disk = disk.cut(random);
  }
  return cuts;
}

/**
 * Starts a node on the directory. Returns the problem, or undefined. If a busy machine kept its network thread from
 * starting in time, the node is restarted on the same directory.
 */
async function startOn(directory: string, program: string, port: number, cut: Cut): Promise<string | undefined> {
  const stateDirectory = mkdtempSync(join(directory, "state-"));
  cut.disk.writeTo(join(stateDirectory, STORE_DIRECTORY));
  try {
    for (let tries = 1; ; tries += 1) {
      const problem = await startOnce(directory, stateDirectory, program, port, cut);
      if (tries >= MAX_STARTS || problem === undefined || !TOO_BUSY.test(problem)) return problem;
    }
  } finally {
    rmSync(stateDirectory, { recursive: true, force: true });
  }
}

async function startOnce(
  directory: string,
  stateDirectory: string,
  program: string,
  port: number,
  cut: Cut,
): Promise<string | undefined> {
  const socket = join(stateDirectory, "s");
  const file = join(stateDirectory, "node.json");
  const nodes = [{ id: 1, name: "n1", links: [{ address: "127.0.0.1", port }] }];
  const config = { cluster: "cut", node: "n1", nodes, keyFile: join(directory, "key"), stateDirectory, socket };
  writeFileSync(file, JSON.stringify({ ...config, log: { level: "warn" }, ...LONG_TIMEOUTS }), { mode: 0o600 });
  const child = spawn(process.execPath, [program, "node", file], { stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes) => (output += String(bytes)));
  try {
    const problem = await checkHealth(socket, child, cut);
    return problem === undefined ? undefined : `${cut.about}: ${problem}\n${output}`;
  } catch (error) {
    return `${cut.about}: ${String(error)}\n${output}`;
  } finally {
    if (child.exitCode === null && child.signalCode === null) {
      child.kill("SIGKILL");
      await once(child, "close");
    }
  }
}

/** Checks that the node is in a primary view, has every acknowledged change, and accepts a new one. */
async function checkHealth(socket: string, child: ChildProcess, cut: Cut): Promise<string | undefined> {
  const client = await connected(socket, child);
  try {
    await inPrimaryView(client, child);
    const { element } = await client.call("cib-query", { section: "configuration" });
    const kept = counters(element);
    const missing = cut.acknowledged.filter((number) => !kept.has(number));
    if (missing.length > 0) return `acknowledged changes are missing: ${missing.join(", ")}`;
    const { changes } = await client.call("cib-history", { limit: 1000 });
    if (changes.some((change, at) => change.number !== at + 1)) return "the history has a gap";
    const next = Math.max(-1, ...kept) + 1;
    const record = { id: `again-${next}`, who: "power", why: "after the cut" };
    const outcome = await client.call("cib-change", { change: { ...record, edits: [countEdit(next, 10)] } });
    return outcome.outcome === "done" ? undefined : `a change afterwards is answered ${JSON.stringify(outcome)}`;
  } finally {
    client.close();
  }
}

function counters(element: Element): Set<number> {
  const name = element.attributes["name"] ?? "";
  const own = element.name === "nvpair" && name.startsWith(COUNTER) ? [Number(name.slice(COUNTER.length))] : [];
  return new Set([...own, ...element.children.flatMap((child) => [...counters(child)])]);
}

async function connected(socket: string, child: ChildProcess): Promise<Connection> {
  const deadline = performance.now() + START_MS;
  while (performance.now() < deadline) {
    try {
      return await connectApi(socket);
    } catch (error) {
      if (!(error instanceof SystoleError) || error.code !== "not-running") throw error;
    }
    if (child.exitCode !== null) throw new Error(`the node ended with ${child.exitCode}`);
    await wait(POLL_MS);
  }
  throw new Error(`the node did not answer within ${START_MS} ms`);
}

async function inPrimaryView(client: Connection, child: ChildProcess): Promise<void> {
  const deadline = performance.now() + START_MS;
  for (;;) {
    const { standing } = await client.call("status", {});
    if (standing?.established === true && standing.primary) return;
    if (child.exitCode !== null || performance.now() > deadline) {
      throw new Error(`no primary view within ${START_MS} ms: ${standing?.reason}`);
    }
    await wait(POLL_MS);
  }
}

/** Results of a campaign. */
export interface PowerCutFigures {
  readonly cuts: number;
  readonly byKind: Readonly<Record<string, number>>;
  /** Total of the changes acknowledged before the cuts. */
  readonly acknowledged: number;
  readonly problems: readonly string[];
}

/** Starts a node on the result of each power cut, `together` at a time. */
export async function powerCuts(options: {
  readonly cuts: number;
  readonly firstSeed: number;
  readonly together: number;
  readonly program: string;
  readonly onProgress?: (done: number) => void;
  readonly onProblem?: (problem: string) => void;
}): Promise<PowerCutFigures> {
  const directory = mkdtempSync(join(tmpdir(), "systole-cuts-"));
  createKeyFile(join(directory, "key"));
  const byKind: Record<string, number> = {};
  const problems: string[] = [];
  const waiting: Cut[] = [];
  let seed = options.firstSeed;
  let [taken, done, acknowledged] = [0, 0, 0];
  const worker = async (): Promise<void> => {
    const port = await freePort();
    while (taken < options.cuts) {
      taken += 1;
      if (waiting.length === 0) waiting.push(...shuffled(await cutsOf(seed), seed++));
      const cut = waiting.shift();
      if (cut === undefined) continue;
      const problem = await startOn(directory, options.program, port, cut);
      if (problem !== undefined) {
        problems.push(problem);
        options.onProblem?.(problem);
      }
      byKind[cut.kind] = (byKind[cut.kind] ?? 0) + 1;
      acknowledged += cut.acknowledged.length;
      done += 1;
      options.onProgress?.(done);
    }
  };
  try {
    await Promise.all(Array.from({ length: options.together }, worker));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return { cuts: done, byKind, acknowledged, problems };
}

/** Shuffles, so that a small sample has both early and late cuts. */
function shuffled(cuts: readonly Cut[], seed: number): Cut[] {
  const random = seeded(seed);
  const ranked = cuts.map((cut) => ({ cut, rank: random() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ cut }) => cut);
}
