// Three simulated machines with watchdogs and real membership, which run the service web. They start from a stored CIB.

import assert from "node:assert/strict";
import dummy from "../../../plugins/agents/dummy.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import type { ChangeOutcome } from "../../../runtime/kernel/messages.ts";
import type { EditResult } from "../../../runtime/model/edits/plan.ts";
import { ClusterHarness } from "../../../runtime/testing/harness.ts";
import type { SimulatedHost } from "../../../runtime/testing/host.ts";
import { type Parts, sections } from "./configuration.ts";

const NAMES = [1, 2, 3].map((id) => ({ id, name: `n${id}` }));
const NODES = `<nodes>${NAMES.map(({ id, name }) => `<node id="${id}" uname="${name}"/>`).join("")}</nodes>`;

/** What every release has in the CIB of a cluster that has formed. */
export const FORMED = { "systole-voters": "1:1 2:1 3:1" };

export function cibOf(parts: Parts): Element {
  const configuration = `<configuration>${sections({ nodes: NODES, ...parts })}</configuration>`;
  return parseXml(
    `<cib admin_epoch="0" epoch="1" num_updates="0" validate-with="pacemaker-3.9">${configuration}<status/></cib>`,
  );
}

export class Machines {
  readonly #harness: ClusterHarness;

  constructor(parts: Parts) {
    const resources = { web: { agent: dummy } };
    const scenario = { names: NAMES, initialCib: cibOf(parts), resources, topLevelIds: {}, cloned: new Set<string>() };
    this.#harness = new ClusterHarness({ ...scenario, remotes: [], fencing: "watchdog" });
  }

  static async start(parts: Parts): Promise<Machines> {
    const machines = new Machines(parts);
    await machines.boot();
    return machines;
  }

  async boot(): Promise<void> {
    for (const node of this.#harness.nodes) node.switchPower("on", "by the test");
    await this.pass(10_000);
  }

  node(id: number): SimulatedHost {
    return this.#harness.nodes[id - 1] ?? assert.fail(`no node ${id}`);
  }

  /** Of n3. */
  get cib(): Element {
    return this.#harness.nodeMachineOf(this.node(3))?.cib ?? assert.fail("n3 does not run");
  }

  /** Where web really runs. */
  get hosts(): string[] {
    return this.#harness.nodes.filter((node) => node.state("web") !== "stopped").map(({ name }) => name);
  }

  get armed(): string[] {
    return this.#harness.nodes.filter(({ watchdog }) => watchdog?.isArmed).map(({ name }) => name);
  }

  async pass(ms: number): Promise<void> {
    await this.#harness.advance(ms);
    assert.deepEqual(this.#harness.violations, []);
  }

  async change(result: EditResult): Promise<ChangeOutcome | undefined> {
    assert.ok("edits" in result, JSON.stringify(result));
    const id = `change-${this.#harness.changeOutcomes.size}`;
    this.node(3).life?.input({ type: "change", request: { id, edits: result.edits, who: "test", why: "" } });
    await this.pass(3_000);
    return this.#harness.changeOutcomes.get(id);
  }
}
