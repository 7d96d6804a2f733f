// Controls the Systole node of this machine during a handover.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { type LaunchOptions, startNode } from "../../../client/cluster/launch.ts";
import { connectApi } from "../../../client/connection.ts";
import { confirmFenced } from "../../../client/fencing.ts";
import { setTransientAttribute } from "../../../client/nodes/nodes.ts";
import { readStatus } from "../../../client/read-status.ts";
import { createSession, queryCib, type Session } from "../../../client/session.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import type { ClusterStatus, ResourceStatus } from "../../../model/status/schema.ts";
import { loadConfig, type NodeConfig } from "../../../node/config/config.ts";
import { SystoleError } from "../../../os/errors.ts";
import { DEFAULT_DIRECTORY } from "../../../os/paths.ts";
import { type Manager, POSITION_ATTRIBUTE } from "./managers.ts";
import { until } from "./units.ts";

export const NODE_FILE = join(DEFAULT_DIRECTORY, "node.json");

/** The id that marks a `maintenance-mode` property as set by a migration. Any end of that maintenance deletes it. */
export const HOLD_ID = "maintenance-of-migration";

/** Whether the CIB, or this part of it, has the maintenance that a migration has set. */
export function hasHold(part: Element): boolean {
  return part.attributes["id"] === HOLD_ID || part.children.some(hasHold);
}

/** All nodes but the lost ones are online, every resource is probed, and no action is pending. */
export function isIdle({ quorum, transition, nodes, resources }: ClusterStatus, lost: readonly string[]): boolean {
  const isProbed = ({ unprobedOn, members }: ResourceStatus): boolean =>
    (unprobedOn === undefined || lost.includes(unprobedOn)) && members.every(isProbed);
  const isComplete = quorum.primary && nodes.every(({ name, state }) => state === "online" || lost.includes(name));
  return isComplete && transition === undefined && resources.every(isProbed);
}

export class LocalNode implements Manager {
  readonly name = "Systole";
  readonly #options: Required<LaunchOptions>;

  constructor(options: Required<LaunchOptions>) {
    this.#options = options;
  }

  /** Undefined if the machine has no node file. */
  get config(): NodeConfig | undefined {
    return existsSync(NODE_FILE) ? loadConfig(NODE_FILE) : undefined;
  }

  get stateDirectory(): string {
    return loadConfig(NODE_FILE).stateDirectory;
  }

  /** Runs `work` on a session with the node. @throws SystoleError `not-running` */
  async use<Result>(work: (session: Session) => Promise<Result>): Promise<Result> {
    const { config } = this;
    if (config === undefined) throw new SystoleError("not-running", `No node is set up here: ${NODE_FILE} is missing.`);
    const session = createSession(await connectApi(config.socket), this.#options.who);
    try {
      return await work(session);
    } finally {
      session.close();
    }
  }

  /** Like `use`, but undefined if the node does not run, or refuses, as it does without quorum. */
  attempt<Result>(work: (session: Session) => Promise<Result>): Promise<Result | undefined> {
    return this.use(work).catch((error: unknown) => {
      if (error instanceof SystoleError) return undefined;
      throw error;
    });
  }

  async isRunning(): Promise<boolean> {
    return (await this.attempt(async () => true)) === true;
  }

  async start(): Promise<void> {
    if (!(await this.isRunning())) await startNode(loadConfig(NODE_FILE), this.#options);
  }

  cib(): Promise<Element> {
    return this.use(async (session) => (await queryCib(session)).cib);
  }

  /**
   * Tells the cluster that the operator has confirmed these nodes to be off. Without that, one of two nodes cannot
   * change the configuration.
   */
  async confirmOff(lost: readonly string[]): Promise<void> {
    for (const node of lost) await this.use((session) => confirmFenced(session, node));
  }

  async idleCib(lost: readonly string[]): Promise<Element> {
    await until("Systole has not become idle with quorum and all nodes online", () =>
      this.attempt(async (session) => isIdle(await readStatus(session), lost)),
    );
    return this.cib();
  }

  async publish(position: string | undefined): Promise<void> {
    await this.attempt(async (session) => {
      if (!(await readStatus(session)).quorum.primary) return;
      await setTransientAttribute(session, session.hello.node, POSITION_ATTRIBUTE, position);
    });
  }

  async positions(): Promise<ReadonlyMap<string, string>> {
    const nodes = (await this.attempt(readStatus))?.nodes ?? [];
    return new Map(nodes.map(({ name, attributes }) => [name, attributes[POSITION_ATTRIBUTE] ?? ""]));
  }
}
