// Runs real node processes on loopback, each in its own directory. Everything is cleaned up when the test ends.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, watch, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { type Connection, connectApi } from "../../runtime/client/connection.ts";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import type { StatusReport } from "../../runtime/protocol/control/schema.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { PROGRAM } from "../lab/cluster.ts";

/** Generous: only a very busy machine comes near it. */
export const DEADLINE_MS = 180_000;

/** Exit status and output of a process. */
export interface ExitResult {
  readonly code: number | null;
  readonly stderr: string;
}

/** One node: its files and, while it runs, its process. */
export class TestNode {
  readonly name: string;
  readonly directory: string;
  readonly socket: string;
  readonly config: Record<string, unknown>;
  child: ChildProcess | undefined;
  /** Every process that was started, for the cleanup. */
  readonly children: ChildProcess[] = [];
  #ended: Promise<ExitResult> | undefined;

  constructor(name: string, directory: string, config: Record<string, unknown>) {
    this.name = name;
    this.directory = directory;
    this.socket = join(directory, "control.sock");
    this.config = { ...config, node: name, stateDirectory: join(directory, "state"), socket: this.socket };
    mkdirSync(directory);
  }

  /** Starts the process. Resolves when it exits. */
  start(changes: Record<string, unknown> = {}): Promise<ExitResult> {
    const file = join(this.directory, "node.json");
    writeFileSync(file, JSON.stringify({ ...this.config, ...changes }));
    const child = spawn(process.execPath, [PROGRAM, "node", file], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    this.child = child;
    this.children.push(child);
    let stderr = "";
    child.stderr.on("data", (bytes) => {
      stderr += String(bytes);
    });
    this.#ended = once(child, "close").then(([code]) => ({ code: typeof code === "number" ? code : null, stderr }));
    return this.#ended;
  }

  /** Connects as soon as the control socket exists. */
  async connect(): Promise<Connection> {
    const ended = this.#ended?.then(({ code, stderr }) => {
      throw new Error(`node ${this.name} ended with ${code}: ${stderr}`);
    });
    await Promise.race([appears(this.socket), ended]);
    return await connectApi(this.socket, { timeoutMs: DEADLINE_MS });
  }
}

/** Resolves when the file exists. */
async function appears(path: string): Promise<void> {
  const stop = AbortSignal.timeout(DEADLINE_MS);
  const watcher = watch(dirname(path), { signal: stop });
  try {
    while (!existsSync(path)) await once(watcher, "change", { signal: stop });
  } finally {
    watcher.close();
  }
}

/** Creates the nodes `n1`, `n2`, ... of one cluster. They are terminated and removed when the test ends. */
export async function makeNodes(t: TestContext, count: number): Promise<readonly TestNode[]> {
  const directory = mkdtempSync(join(tmpdir(), "systole-nodes-"));
  const keyFile = join(directory, "cluster.key");
  createKeyFile(keyFile);
  const ports = await Promise.all(Array.from({ length: count }, freePort));
  const config = {
    cluster: "test",
    nodes: ports.map((port, index) => ({
      id: index + 1,
      name: `n${index + 1}`,
      links: [{ address: "127.0.0.1", port }],
    })),
    keyFile,
  };
  const nodes = ports.map((_, index) => new TestNode(`n${index + 1}`, join(directory, `n${index + 1}`), config));
  t.after(async () => {
    for (const child of nodes.flatMap((node) => node.children)) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      child.kill("SIGKILL");
      await once(child, "close");
    }
    rmSync(directory, { recursive: true, force: true });
  });
  return nodes;
}

/** Resolves with the node's first matching status. */
export async function statusWhen(
  client: Connection,
  wanted: (status: StatusReport) => boolean,
  what: string,
): Promise<StatusReport> {
  let status: StatusReport | undefined;
  const poll = async () => {
    status = await client.call("status", {}, { timeoutMs: DEADLINE_MS });
    return wanted(status) && status;
  };
  return await eventually(poll, what, { state: () => status });
}

/** The member names in a node's view. */
export function members(status: StatusReport): string[] {
  const name = (id: number): string => status.nodes.find((node) => node.id === id)?.name ?? `${id}`;
  return status.standing?.view.members.map((member) => name(member.id)) ?? [];
}
