// Lab of real Heartbeat daemons, each in separate namespaces, with Systole nodes among them. Needs root and Debian's
// heartbeat.

import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import { eventually } from "../eventually.ts";
import { PROGRAM, WAIT_MS } from "../lab/cluster.ts";
import type { Requirement } from "../lab/requires.ts";
import { besideDaemon } from "../lab/testbed.ts";
import { LAB } from "./fence-harness.ts";

/** Addresses of the Systole nodes. The daemons n1, n2, … are at 10.78.0.1, 10.78.0.2, … */
export const ADDRESSES = { ts1: "10.78.0.11", ts2: "10.78.0.12", ts3: "10.78.0.13" } as const;

/** A node of Systole. */
export type Ours = keyof typeof ADDRESSES;

export const HEARTBEAT: readonly Requirement[] = ["../shared/lab", "namespaces", { cl_status: "heartbeat" }];

/** One cluster, removed when the test ends. */
export class HeartbeatLab {
  readonly #directory = mkdtempSync(join(tmpdir(), "systole-heartbeat-"));
  readonly #env = { ...process.env, LAB_DIR: join(this.#directory, "lab") };
  readonly #ours: readonly Ours[];
  readonly #children = new Map<Ours, ChildProcess>();

  /** Starts the daemons. The remaining arguments are passed to the lab. */
  constructor(t: TestContext, daemons: number, ours: readonly Ours[], ...args: readonly string[]) {
    this.#ours = ours;
    t.after(() => {
      this.run("down");
      rmSync(this.#directory, { recursive: true, force: true });
    });
    createKeyFile(join(this.#directory, "cluster.key"));
    this.run("up", `${daemons}`, "--peers", ours.map((name) => `${name}=${ADDRESSES[name]}`).join(), ...args);
  }

  run(...args: readonly string[]): string {
    const { status, stdout, stderr } = spawnSync(join(LAB, "real-heartbeat"), args, {
      env: this.#env,
      encoding: "utf8",
    });
    assert.equal(status, 0, `${args.join(" ")}: ${stderr}${stdout}`);
    return stdout;
  }

  /** Starts a node of Systole with n1's files, as an administrator copies them. */
  start(name: Ours, authkeys = readFileSync(this.#file("n1", "authkeys"), "utf8")): void {
    const directory = join(this.#directory, name);
    mkdirSync(directory, { recursive: true });
    // With ucast, n1's file names all nodes but n1.
    const haCf = readFileSync(this.#file("n1", "ha.cf"), "utf8");
    const more = haCf.includes("ucast") ? "ucast eth0 10.78.0.1\n" : "";
    writeFileSync(join(directory, "ha.cf"), `${haCf}\n${more}`);
    writeFileSync(join(directory, "authkeys"), authkeys, { mode: 0o600 });
    const nodes = this.#ours.map((one, index) => ({
      id: index + 1,
      name: one,
      links: [{ address: ADDRESSES[one], port: 694 }],
    }));
    const config = {
      cluster: "interop",
      node: name,
      nodes,
      keyFile: join(this.#directory, "cluster.key"),
      stateDirectory: join(directory, "state"),
      socket: join(directory, "control.sock"),
      log: { level: "debug" },
      transport: {
        name: "heartbeat",
        parameters: { haCf: join(directory, "ha.cf"), authkeys: join(directory, "authkeys") },
      },
    };
    writeFileSync(join(directory, "node.json"), JSON.stringify(config));
    const log = openSync(join(directory, "log"), "a");
    const args = ["exec", name, process.execPath, PROGRAM, "node", join(directory, "node.json")];
    const child = spawn(join(LAB, "real-heartbeat"), args, { env: this.#env, stdio: ["ignore", log, log] });
    closeSync(log);
    this.#children.set(name, child);
  }

  /** Powers off a node. Its disk is kept. */
  async kill(name: Ours): Promise<void> {
    const child = this.#children.get(name);
    const ended = child === undefined || child.exitCode !== null ? undefined : once(child, "exit");
    this.run("kill", name);
    await ended;
    this.run("start", name);
  }

  /** The log of a Systole node or a daemon. */
  log(name: string): string {
    const file = join(this.#directory, name, "log");
    const daemonLog = join(this.#directory, "lab", name, "log", "ha-log");
    return [file, daemonLog]
      .filter((one) => existsSync(one))
      .map((one) => readFileSync(one, "utf8"))
      .join("");
  }

  /** Waits until the text occurs in a log more than `before` times. */
  async says(name: string, text: string, before = 0): Promise<void> {
    const count = (): number => this.log(name).split(text).length - 1;
    await eventually(() => count() > before, `${name} logs "${text}"`, { state: () => this.log(name).slice(-4_000) });
  }

  /** Waits until `cl_status` on a daemon's node reports this status for another node. */
  sees(daemon: string, node: string, status: "active" | "dead"): void {
    this.run("wait", daemon, node, status, `${WAIT_MS / 1_000}`);
  }

  /** A daemon's `ha.cf` and `authkeys`, as parameters of the backend. */
  files(daemon: string): { readonly haCf: string; readonly authkeys: string } {
    return { haCf: this.#file(daemon, "ha.cf"), authkeys: this.#file(daemon, "authkeys") };
  }

  /** Command prefix that runs a program in a node's network namespace. */
  enter(node: string): readonly string[] {
    return besideDaemon(join(this.#directory, "lab", node, "pid"));
  }

  #file(node: string, name: string): string {
    return join(this.#directory, "lab", node, "ha.d", name);
  }

  /**
   * Restarts a daemon so that it drops a fraction of the packets that it sends and receives, using Heartbeat's own test
   * hook.
   */
  lose(daemon: string, part: number): void {
    writeFileSync(this.#file(daemon, "OnlyForTesting"), `rcvloss=${part}\nxmitloss=${part}\nallownodes=;\n`);
    this.run("kill", daemon);
    this.run("start", daemon);
  }
}
