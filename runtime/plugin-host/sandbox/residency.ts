// Tracks the agents whose processes may exit when idle. An agent's process exits while the node runs none of its
// resources, and starts again when a resource may move here. See docs/internals/optimisations.md.
//
// A move is expected when a peer's heartbeats are late, the view changes, a node loses a carrier
// (runtime/node/plugin-demand.ts), or a plan moves a resource here. An operation waits for the process before its start
// record is written, so if the process cannot start, there is nothing to stop.

import type { Timers } from "../../kernel/driver.ts";
import type { AgentCall } from "../../services/calls.ts";
import { isNative } from "../../services/executor/ocf.ts";
import type { PluginReference } from "../types.ts";
import type { PluginProcess } from "./plugin-process.ts";

type AgentProcess = Pick<PluginProcess, "isIdle" | "resume">;

export class Residency {
  readonly timers: Pick<Timers, "after" | "nowMs">;
  /** Whether a resource of this agent may run on the node. The process then stays, so that no stop has to start it. */
  readonly hasResources: (agent: string) => boolean;
  /** Each process, with the name of its agent. During an update, an agent has two processes. */
  readonly #processes = new Map<AgentProcess, string>();
  #configured: ReadonlySet<string> = new Set();

  constructor(timers: Residency["timers"], hasResources: Residency["hasResources"]) {
    this.timers = timers;
    this.hasResources = hasResources;
  }

  add(agentProcess: AgentProcess, agent: string): void {
    this.#processes.set(agentProcess, agent);
  }

  remove(agentProcess: AgentProcess): void {
    this.#processes.delete(agentProcess);
  }

  configure(used: readonly PluginReference[]): void {
    this.#configured = new Set(used.filter(({ kind }) => kind === "resource-agent").map(({ name }) => name));
  }

  /** Whether the resource's agent is a plugin whose process has exited for being idle. */
  isIdle(resource: AgentCall["resource"]): boolean {
    return isNative(resource) && [...this.#processes].some(([{ isIdle }, agent]) => isIdle && agent === resource.type);
  }

  /** Starts the agents of all configured resources. A process reports its own failure. */
  async expectResources(): Promise<void> {
    const configured = [...this.#processes].filter(([, agent]) => this.#configured.has(agent));
    await Promise.allSettled(configured.map(([agentProcess]) => agentProcess.resume()));
  }
}
