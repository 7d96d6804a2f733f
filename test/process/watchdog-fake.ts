// Fake watchdog for one test node: a pipe that the node feeds. If it expires, everything in the node's PID namespace is
// killed at once, as in a machine reset.

import { spawnSync } from "node:child_process";
import { constants, openSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import { setScheduling } from "../../runtime/os/native.ts";
import { eventually } from "../eventually.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";

/** Waits until every node has announced its watchdog. */
export async function waitForWatchdogs(cluster: Cluster): Promise<void> {
  const [first] = cluster.nodes;
  if (first === undefined) return;

  await eventually(async () => {
    const cib = await cluster.watch.client(first.name)?.call("cib-query", {});
    return JSON.stringify(cib ?? {}).split('"name":"systole-watchdog"').length > cluster.nodes.length;
  }, "every node announces its watchdog");
}

/** Higher than the priority of nodes. */
const PRIORITY = 11;
const LATE_MS = 200;
/** Long enough for a busy machine. */
export const TIMEOUT_MS = 3_000;

export class FakeWatchdog {
  readonly path: string;
  /** Monotonic time of the reset. */
  resetMs: number | undefined;
  feedings = 0;
  readonly #pipe: Socket;
  readonly #timeoutMs: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(cluster: Pick<Cluster, "powerOff">, node: ClusterNode, timeoutMs = TIMEOUT_MS) {
    this.#timeoutMs = timeoutMs;
    // A real watchdog does not wait for a core, and the other nodes rely on that.
    setScheduling(0, { policy: "real-time", priority: PRIORITY, inherited: false });
    this.path = join(node.directory, "watchdog");
    const { status, stderr } = spawnSync("mkfifo", ["-m", "600", this.path], { encoding: "utf8" });
    if (status !== 0) throw new Error(`mkfifo: ${stderr}`);
    this.#pipe = new Socket({ fd: openSync(this.path, constants.O_RDWR | constants.O_NONBLOCK), writable: false });
    this.#pipe.on("data", (bytes) => {
      clearTimeout(this.#timer);
      this.feedings += 1;
      if (bytes.at(-1) === "V".charCodeAt(0)) return;
      const { feedings } = this;
      const reset = () => {
        // If this process was blocked, timers fire before the pending input is read.
        if (this.feedings !== feedings) return;
        this.resetMs = performance.now();
        void cluster.powerOff(node);
      };
      this.#timer = setTimeout(() => setTimeout(reset, LATE_MS), timeoutMs - LATE_MS);
    });
  }

  /** Keys for the node's configuration. */
  get config(): Readonly<Record<string, unknown>> {
    return { watchdog: { device: this.path, timeoutMs: this.#timeoutMs } };
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#pipe.destroy();
  }
}
