// A lab cluster for pcs and crmsh, managed by Systole (systole-cluster) or by Pacemaker (../shared/lab/real-cluster).

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { eventually } from "../../eventually.ts";
import { PROGRAM } from "../../lab/cluster.ts";
import type { Scope } from "../../scope.ts";
import { LAB } from "../fence-harness.ts";

export type Manager = "systole" | "pacemaker";

export const NODES = ["n1", "n2", "n3"] as const;

/** Only decides how long a command that hangs takes. */
const COMMAND_TIMEOUT_MS = 300_000;
const SCRIPTS = { systole: join(import.meta.dirname, "systole-cluster"), pacemaker: join(LAB, "real-cluster") };
/** As long as Systole's detection timeout in the lab. */
const UP_OPTIONS = { systole: [], pacemaker: ["--token", "10000"] };

export interface Outcome {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

export class Lab {
  readonly manager: Manager;
  /** All nodes see it, at this path. */
  readonly directory: string;

  constructor(manager: Manager, directory: string) {
    this.manager = manager;
    this.directory = directory;
  }

  /** Three nodes that are online, without any resource. They are removed when the scope ends. */
  static async start(scope: Scope, manager: Manager, upOptions: readonly string[] = UP_OPTIONS[manager]): Promise<Lab> {
    const parent = mkdtempSync("/tmp/systole-lab-");
    const lab = new Lab(manager, join(parent, "lab"));
    scope.after(async () => {
      await lab.control("down");
      rmSync(parent, { recursive: true, force: true });
    });
    chmodSync(parent, 0o755);
    await lab.control("up", `${NODES.length}`, ...upOptions);
    await lab.sh("client", "ip address add 10.77.0.254/24 dev br0");
    await lab.rejoin();
    return lab;
  }

  /** Powers on each node that is off, reboots these, and waits until all have joined. */
  async rejoin(...rebooted: readonly string[]): Promise<void> {
    const joined = async () =>
      (await this.attempt("n1", "cibadmin -Q")).out.match(/ crmd="online"[^>]* join="member"/g)?.length;
    for (const node of rebooted) await this.control("kill", node);
    const off = NODES.filter((node) => this.root(node) === undefined);
    if (off.length > 0)
      await eventually(async () => (await joined()) === NODES.length - off.length, `${off} is offline`);
    for (const node of off) await this.control("start", node);
    await eventually(async () => (await joined()) === NODES.length, "all nodes have joined");
  }

  /** A node's root directory as seen from outside, or undefined while it is off. */
  root(node: string): string | undefined {
    const file = join(this.directory, node, "pid");
    return existsSync(file) ? `/proc/${readFileSync(file, "utf8").trim()}/root` : undefined;
  }

  /** Runs a command of the lab's script, such as `kill n2` (a power cut) or `start n2`. */
  async control(...words: readonly string[]): Promise<void> {
    const { code, out, err } = await this.#run([SCRIPTS[this.manager], ...words]);
    assert.equal(code, 0, `${words.join(" ")}\n${out}${err}`);
  }

  /** Runs a shell script as root on a node, or on the "client" (10.77.0.254). */
  attempt(where: string, script: string): Promise<Outcome> {
    return this.#run([...this.#enter(where), "bash", "-eo", "pipefail", "-c", script]);
  }

  /** The same, but it must succeed. Resolves with its output. */
  async sh(where: string, script: string): Promise<string> {
    const { code, out, err } = await this.attempt(where, script);
    assert.equal(code, 0, `${script}\n${out}${err}`);
    return out.trim();
  }

  #enter(where: string): readonly string[] {
    const isClient = where === "client";
    const pid = readFileSync(join(this.directory, isClient ? "hub" : where, "pid"), "utf8").trim();
    return ["nsenter", "--target", pid, "--net", ...(isClient ? [] : ["-m", "-u", "-i", "-p", "--wd=/"]), "--"];
  }

  async #run([program = "", ...words]: readonly string[]): Promise<Outcome> {
    const env = {
      PATH: process.env["PATH"],
      HOME: this.directory,
      LAB_DIR: this.directory,
      LAB_BUILD: dirname(PROGRAM),
      LC_ALL: "C.UTF-8",
    };
    const child = spawn(program, words, { env, stdio: ["ignore", "pipe", "pipe"], timeout: COMMAND_TIMEOUT_MS });
    const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
    return { code: child.exitCode, out, err };
  }
}
