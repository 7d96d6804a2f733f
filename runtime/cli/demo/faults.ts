// Breaks and repairs the nodes of the demo, for the keys of the terminal and the buttons of the console.

import { SystoleError } from "../../os/errors.ts";
import type { DemoAction, DemoNodeState } from "../../web/contract.ts";
import type { DemoControls } from "../../web/demo-controls.ts";
import type { DemoCluster, DemoNode } from "./cluster.ts";
import { nodeNamed } from "./operator.ts";
import type { Relay } from "./relay.ts";

export class Faults implements DemoControls {
  readonly #cluster: DemoCluster;
  readonly #relay: Relay;
  readonly #note: (text: string) => void;
  readonly #listeners = new Set<(nodes: readonly DemoNodeState[]) => void>();
  /** The nodes whose process exists, but does not run normally. */
  readonly #states = new Map<DemoNode, "frozen" | "restarting">();
  #isClosed = false;

  constructor(cluster: DemoCluster, relay: Relay, note: (text: string) => void) {
    this.#cluster = cluster;
    this.#relay = relay;
    this.#note = note;
  }

  startAll(): void {
    for (const node of this.#cluster.nodes) this.#start(node);
    this.#notify();
  }

  /** No node is started afterwards. */
  close(): void {
    this.#isClosed = true;
  }

  nodes(): readonly DemoNodeState[] {
    return this.#cluster.nodes.map((node) => this.stateOf(node));
  }

  stateOf(node: DemoNode): DemoNodeState {
    const process = this.#cluster.isRunning(node) ? (this.#states.get(node) ?? "running") : "off";
    return { name: node.name, process, isCut: this.#relay.isCut(this.#cluster.nodes.indexOf(node)) };
  }

  listen(listener: (nodes: readonly DemoNodeState[]) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  perform(action: DemoAction, name: string): void {
    if (this.#isClosed) throw new SystoleError("stopping", "The demo is stopping.");
    this.#note(this.#apply(action, nodeNamed(this.#cluster, name)));
    this.#notify();
  }

  /** Performs an action, and returns a sentence that says what was done. */
  #apply(action: DemoAction, node: DemoNode): string {
    const { name, process } = this.stateOf(node);
    if (action === "cut" || action === "heal") {
      this.#relay.setCut(this.#cluster.nodes.indexOf(node), action === "cut");
      return action === "cut" ? `You have cut the network of ${name}.` : `You have healed the network of ${name}.`;
    }

    if (process === "off") {
      if (action !== "restart") throw new SystoleError("refused", `${name} is off. Start it first.`);
      this.#start(node);
      return `${name} started again.`;
    }

    if (action === "kill") {
      this.#states.delete(node);
      this.#cluster.signal(node, "SIGKILL");
      return `You have killed ${name} (SIGKILL).`;
    }

    if (process === "restarting") throw new SystoleError("refused", `${name} is restarting. Wait for it, or kill it.`);
    if (action === "freeze") {
      this.#states.set(node, "frozen");
      this.#cluster.signal(node, "SIGSTOP");
      return `You have frozen ${name} (SIGSTOP).`;
    }

    this.#states.delete(node);
    this.#cluster.signal(node, "SIGCONT");
    if (action === "resume") return `You have resumed ${name} (SIGCONT).`;

    this.#states.set(node, "restarting");
    this.#cluster.signal(node, "SIGTERM");
    return `You have asked ${name} to stop (SIGTERM); it will be started again.`;
  }

  #start(node: DemoNode): void {
    this.#cluster.start(node, () => {
      const isRestarting = this.#states.get(node) === "restarting";
      this.#states.delete(node);
      if (isRestarting && !this.#isClosed) this.#start(node);
      this.#notify();
    });
  }

  #notify(): void {
    const nodes = this.nodes();
    for (const listener of this.#listeners) listener(nodes);
  }
}
