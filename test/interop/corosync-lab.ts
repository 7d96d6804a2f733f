// Lab of real Corosync daemons, one per node in separate namespaces.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { enterMachine } from "./enter-machine.ts";
import { LAB, missing } from "./fence-harness.ts";

/** The reason why the lab is unavailable, or false. */
export function corosyncMissing(): string | false {
  if (process.getuid?.() !== 0) return "root, to make network namespaces";
  return missing({ corosync: "corosync", ip: "iproute2", nsenter: "util-linux" });
}

/** Nodes n1, n2, ... whose daemons form one ring. */
export class CorosyncLab {
  readonly folder = mkdtempSync(join(tmpdir(), "systole-corosync-"));

  /** `options`: passed to the lab's `up` command. */
  constructor(nodes: number, ...options: readonly string[]) {
    this.run("up", `${nodes}`, ...options);
    for (let node = 1; node <= nodes; node += 1) this.#waitForDaemon(`n${node}`);
  }

  #waitForDaemon(node: string): void {
    const answers = "corosync-cmapctl -g totem.version >/dev/null 2>&1";
    this.run("exec", node, "sh", "-c", `for i in $(seq 600); do ${answers} && exit; sleep 0.1; done; exit 1`);
  }

  /** Runs a lab command. */
  run(...args: readonly string[]): string {
    const env = { ...process.env, LAB_DIR: join(this.folder, "cluster") };
    const { status, stdout, stderr } = spawnSync(join(LAB, "real-cluster"), args, { env, encoding: "utf8" });
    assert.equal(status, 0, `${args.join(" ")}: ${stderr}${stdout}`);
    return stdout;
  }

  /** Command prefix that runs a program in the namespaces of a node's daemon. */
  enter(node: string): readonly string[] {
    return enterMachine(join(this.folder, "cluster", node, "pid"));
  }

  /** Kills, freezes or resumes the daemon and the rest of its machine. */
  signalDaemon(node: string, signal: "KILL" | "STOP" | "CONT"): void {
    this.run("exec", node, "sh", "-c", `kill -${signal} $(pidof corosync)`);
  }

  startDaemon(node: string): void {
    this.run("exec", node, "sh", "-c", "setsid corosync -f >/dev/null 2>&1 </dev/null &");
    this.#waitForDaemon(node);
  }

  /** Restarts a killed machine. */
  start(node: string): void {
    this.run("start", node);
    this.#waitForDaemon(node);
  }

  remove(): void {
    this.run("down");
    rmSync(this.folder, { recursive: true, force: true });
  }
}
