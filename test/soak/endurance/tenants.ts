// The changes of a site over the years: resources, constraints, attributes and secrets come and go, and no name is
// used twice. Their number stays the same, so whatever grows with them is a leak. They go through the control API,
// because a command for each would take most of the CPU time.

import { randomUUID } from "node:crypto";
import { change } from "../../../runtime/cli/demo/operator.ts";
import { type Connection, connectApi } from "../../../runtime/client/connection.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import { WAIT_MS } from "../../lab/command.ts";
import { pairs } from "../../lab/configuration.ts";

/** Of each kind. */
const POPULATION = 8;
const WHO = "endurance";
const RESOURCES = [{ name: "configuration" }, { name: "resources" }];
const CONSTRAINTS = [{ name: "configuration" }, { name: "constraints" }];

/** The secret that the installed agent is given. */
export const PASSWORD = "password";

interface Attribute {
  readonly node: ClusterNode;
  readonly name: string;
}

export interface TenantOptions {
  /** The members that take the requests. */
  readonly entries: readonly ClusterNode[];
  /** Members and remote nodes. */
  readonly nodes: readonly ClusterNode[];
  /** The directory of the OCF agent's files. */
  readonly markers: string;
  readonly random: Random;
}

export class Tenants {
  /** Oldest first. */
  readonly resources: string[] = [];
  /** The resources so far. */
  created = 0;
  readonly #options: TenantOptions;
  readonly #transient: Attribute[] = [];
  readonly #permanent: string[] = [];
  #names = 0;

  constructor(options: TenantOptions) {
    this.#options = options;
  }

  newName(prefix: string): string {
    this.#names += 1;
    return `${prefix}-${this.#names}`;
  }

  /** Creates a resource, and deletes the oldest while it runs. */
  async replaceResource(): Promise<void> {
    const { nodes, random } = this.#options;
    const id = this.newName("tenant");
    const preference = `<rsc_location id="${id}-home" rsc="${id}" node="${random.pick(nodes).name}" score="10"/>`;
    const edits: CibEdit[] = [
      { edit: "put", parent: RESOURCES, element: parseXml(this.#primitive(id)) },
      { edit: "put", parent: CONSTRAINTS, element: parseXml(preference) },
    ];

    const leaving = this.resources.at(-POPULATION);
    if (leaving !== undefined) {
      edits.push({ edit: "delete", path: [...CONSTRAINTS, { name: "rsc_location", id: `${leaving}-home` }] });
      edits.push({ edit: "delete", path: [...RESOURCES, { name: "primitive", id: leaving }] });
    }

    await this.#connected((client) => change(client, edits, `create ${id}`));
    this.created += 1;
    this.resources.push(id);
    if (leaving !== undefined) this.resources.shift();
  }

  async replaceTransientAttribute(): Promise<void> {
    const { nodes, random } = this.#options;
    const attribute = { node: random.pick(nodes), name: this.newName("load") };
    this.#transient.push(attribute);
    await this.#setAttribute(attribute, "1");

    const [oldest] = this.#transient;
    if (oldest === undefined || this.#transient.length <= POPULATION) return;
    await this.#setAttribute(oldest, null);
    this.#transient.shift();
  }

  async replacePermanentAttribute(): Promise<void> {
    const name = this.newName("rack");
    const node = [{ name: "configuration" }, { name: "nodes" }, { name: "node", id: "1" }];
    const pathOf = (id: string) => [...node, { name: "instance_attributes", id: "racks" }, { name: "nvpair", id }];
    const edits: CibEdit[] = [{ edit: "set", path: pathOf(name), attributes: { name, value: "1" } }];
    const leaving = this.#permanent.at(-POPULATION);
    if (leaving !== undefined) edits.push({ edit: "delete", path: pathOf(leaving) });

    await this.#connected((client) => change(client, edits, `set ${name}`));
    this.#permanent.push(name);
    if (leaving !== undefined) this.#permanent.shift();
  }

  #primitive(id: string): string {
    const { markers, random } = this.#options;
    const tenant = { name: id, password: `secret:cluster:${PASSWORD}` };
    const [provider, type, parameters] = random.pick([
      ["systole", "tenant", pairs(id, tenant)],
      ["systole", "dummy", ""],
      ["lab", "marker", pairs(id, { folder: markers })],
    ]);

    // Failures that expire would hide those that outlast their resource.
    return `<primitive id="${id}" class="ocf" provider="${provider}" type="${type}">
<instance_attributes id="${id}-params">${parameters}</instance_attributes>
<meta_attributes id="${id}-meta">${pairs(id, { "failure-timeout": "0" })}</meta_attributes>
<operations><op id="${id}-monitor" name="monitor" interval="5s" timeout="20s"/></operations></primitive>`;
  }

  async #setAttribute({ node, name }: Attribute, value: string | null): Promise<void> {
    const request = {
      id: randomUUID(),
      request: "attribute",
      node: node.name,
      name,
      value,
      dampeningMs: 0,
      who: WHO,
    } as const;
    const outcome = await this.#connected((client) => client.call("request", { request }, { timeoutMs: WAIT_MS }));
    if (outcome.outcome !== "done") throw new Error(`${name} of ${node.name}: ${JSON.stringify(outcome)}`);
  }

  /** Each request is that of a new client. */
  async #connected<Answer>(ask: (client: Connection) => Promise<Answer>): Promise<Answer> {
    const { entries, random } = this.#options;
    const client = await connectApi(random.pick(entries).socketPath, { timeoutMs: WAIT_MS });
    return await ask(client).finally(() => client.close());
  }
}
