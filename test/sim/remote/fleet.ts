// A quiet cluster of three members and many remote nodes with one service each, for measurements.

import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { CONSTRAINTS, RESOURCES } from "../../../runtime/model/cib/sections.ts";
import type { DaemonMessage, OwnerMessage } from "../../../runtime/services/remote/contract.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { membersMissing } from "../checkers/whole.ts";
import { fenceDevice } from "../configuration.ts";
import { type Dials, drawDials, withoutFaults } from "../dials.ts";
import { allLayers } from "../layers/all.ts";
import { passTime } from "../run.ts";
import { Trace } from "../trace.ts";
import { World } from "../world.ts";
import { connection, dummy } from "./configuration.ts";
import { drawRemotes, type RemoteDials, remoteNames } from "./dials.ts";

const MEMBERS = 3;
/** Runs on the first remote node, or else on the second. */
const MOVING = "moving";
/** A real node plans a cluster of this size in its planner thread, and collects results meanwhile. */
const PLAN_MS = 300;
const STEP_MS = 1_000;
/** Longer than a plan and its delay. */
const QUIET_MS = 5_000;
/** In virtual time. */
const START_BOUND_MS = 600_000;

export interface Traffic {
  readonly linkMessages: number;
  /** Of the messages as JSON. */
  readonly linkBytes: number;
  /** Between the members. */
  readonly datagrams: number;
}

export class Fleet {
  readonly world: World;
  readonly #remotes: RemoteDials;

  /** Resolves when every service runs on its node. */
  static async start(remoteNodes: number): Promise<Fleet> {
    const fleet = new Fleet(remoteNodes);
    const { world } = fleet;
    for (const node of [...world.members, ...world.remotes]) node.switchPower("on", "at the beginning");
    await fleet.#until(() => membersMissing(world));

    let refusal: string | undefined;
    world.operators.submit("the configuration", fleet.#edits(), (outcome) => {
      if (outcome.outcome !== "done") refusal = outcome.reason;
    });
    await fleet.#until(() => {
      if (refusal !== undefined) throw new Error(refusal);
      const idle = world.remotes.filter((node) => node.state(serviceOn(node.name)) !== "running");
      return idle.length === 0 ? fleet.#whyNotOn(0) : `${idle.length} services do not run`;
    });
    await fleet.#settle();
    return fleet;
  }

  private constructor(nodes: number) {
    const random = new Random("fleet");
    const plain = { hasGuest: false, silenceSeconds: 5, reconnectSeconds: 0, allowsMigration: true };
    this.#remotes = { ...drawRemotes(random.fork("remotes")), nodes, ...plain };

    const layer = { ...allLayers, makeCheckers: () => [] };
    this.world = new World(random, quietDials(random.fork("dials"), this.#remotes), layer, new Trace(undefined), {});
  }

  get cib(): Element {
    const cib = this.world.members[0]?.life?.cib;
    if (cib === undefined) throw new Error("The first member does not run.");
    return cib;
  }

  /** Cuts the first remote node off. Resolves when the second has taken over from it. */
  async failOver(): Promise<void> {
    const { network, members, remotes } = this.world;
    network.partition([members.map(({ id }) => id), remotes.slice(0, 1).map(({ id }) => id)]);
    await this.#until(() => this.#whyNotOn(1));
  }

  /** Lets virtual time pass, and counts what is sent in it. */
  async measure(durationMs: number): Promise<Traffic> {
    const { links, network, nowMs } = this.world;
    const sentBefore = network.sent;
    let linkMessages = 0;
    let linkBytes = 0;
    links.onSend = (message: OwnerMessage | DaemonMessage) => {
      linkMessages += 1;
      linkBytes += Buffer.byteLength(JSON.stringify(message));
    };

    await passTime(this.world, nowMs + durationMs);
    links.onSend = () => undefined;
    return { linkMessages, linkBytes, datagrams: network.sent - sentBefore };
  }

  #whyNotOn(index: number): string | undefined {
    return this.world.remotes[index]?.state(MOVING) === "running" ? undefined : `${MOVING} does not run on its node`;
  }

  async #settle(): Promise<void> {
    let last = { cib: this.cib, atMs: this.world.nowMs };
    await this.#until(() => {
      const { nowMs } = this.world;
      if (last.cib !== this.cib) last = { cib: this.cib, atMs: nowMs };
      return nowMs < last.atMs + QUIET_MS ? "the CIB keeps changing" : membersMissing(this.world);
    });
  }

  /** Lets virtual time pass until nothing is missing. */
  async #until(whatIsMissing: () => string | undefined): Promise<void> {
    const { world } = this;
    const endMs = world.nowMs + START_BOUND_MS;
    for (let missing = whatIsMissing(); missing !== undefined; missing = whatIsMissing()) {
      const problem = world.violations[0]?.text ?? (world.nowMs < endMs ? undefined : missing);
      if (problem !== undefined) throw new Error(problem);
      await passTime(world, world.nowMs + STEP_MS);
    }
  }

  /** A service is probed only on its node. Otherwise the status would grow with the square of the nodes. */
  #edits(): CibEdit[] {
    const put = (parent: typeof RESOURCES, content: Element): CibEdit => ({
      edit: "put",
      parent,
      element: content,
    });
    const place = (rsc: string, node: string, score: string): CibEdit =>
      put(
        CONSTRAINTS,
        element("rsc_location", { id: `${rsc}-on-${node}`, rsc, node, score, "resource-discovery": "exclusive" }),
      );

    const names = remoteNames(this.#remotes);
    return [
      put(RESOURCES, fenceDevice(this.world.dials)),
      put(RESOURCES, dummy(MOVING)),
      ...names.slice(0, 2).map((node, index) => place(MOVING, node, `${200 - 100 * index}`)),
      ...names.flatMap((node) => [
        put(RESOURCES, connection(node, this.#remotes)),
        put(RESOURCES, dummy(serviceOn(node))),
        place(serviceOn(node), node, "INFINITY"),
      ]),
    ];
  }
}

function serviceOn(node: string): string {
  return `service-${node}`;
}

function quietDials(random: Random, remotes: RemoteDials): Dials {
  const { alerts: _alerts, ...dials } = withoutFaults(drawDials(random, MEMBERS));
  return {
    ...dials,
    remotes,
    planAsideMs: PLAN_MS,
    network: { ...dials.network, links: 1, duplicateRate: 0 },
    disk: { ...dials.disk, realStore: false },
    agents: { ...dials.agents, durationMs: 20 },
  };
}
