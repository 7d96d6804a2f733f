// The simulated cluster of `agent run`. Each node is a directory that holds its attributes and the last observed role
// of each resource, so two instances on one machine can be tried as primary and replica.

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/compile";
import type { RunningInstance } from "../../../sdk/mod.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { ClusterView } from "../../plugin-host/contracts.ts";

const FILE = "node.json";

const nodeSchema = Type.Object({
  attributes: Type.Record(Type.String(), Type.String()),
  /** By resource. */
  roles: Type.Record(Type.String(), Type.Union([Type.Literal("running"), Type.Literal("promoted")])),
  /** The resources that have been stopped here. */
  stopped: Type.Optional(Type.Array(Type.String())),
});
type SimulatedNode = Static<typeof nodeSchema>;
const nodeValidator = Compile(nodeSchema);

export class SimulatedCluster implements ClusterView {
  readonly #directory: string;
  readonly #localNode: string;

  /** `localNode` is the node on which the agent runs. */
  constructor(directory: string, localNode: string) {
    this.#directory = directory;
    this.#localNode = localNode;
    mkdirSync(join(directory, localNode), { recursive: true, mode: 0o700 });
    this.#change(() => undefined);
  }

  nodes(): { name: string; online: boolean }[] {
    return this.#names().map((name) => ({ name, online: true }));
  }

  instances(resource: string): RunningInstance[] {
    return this.#names().flatMap((node) =>
      Object.entries(this.#read(node).roles)
        .filter(([instance]) => baseId(instance) === baseId(resource))
        .map(([instance, role]) => ({ instance, node, role })),
    );
  }

  attribute(node: string, name: string): string | undefined {
    return this.#names().includes(node) ? new Map(Object.entries(this.#read(node).attributes)).get(name) : undefined;
  }

  /** Sets an attribute of the local node; null deletes it. */
  setAttribute(name: string, value: string | null): void {
    this.#change(({ attributes }) => {
      if (value === null) delete attributes[name];
      else attributes[name] = value;
    });
  }

  /** The shared record of a resource, which its instances on all nodes read and write. */
  record(resource: string): string | undefined {
    const file = this.#recordFile(resource);
    return existsSync(file) ? readFileSync(file, "utf8") : undefined;
  }

  /** Compare and swap. It is atomic only because commands run one at a time. */
  replaceRecord(resource: string, expected: string | undefined, value: string): boolean {
    if (this.record(resource) !== expected) return false;
    writeFileSync(this.#recordFile(resource), value, { mode: 0o600 });
    return true;
  }

  /** The leading underscore keeps the file apart from the node directories. */
  #recordFile(resource: string): string {
    return join(this.#directory, `_record-${encodeURIComponent(baseId(resource))}`);
  }

  roleOf(resource: string): RunningInstance["role"] | undefined {
    return this.#read(this.#localNode).roles[resource];
  }

  setRole(resource: string, role: RunningInstance["role"] | undefined): void {
    this.#change(({ roles }) => {
      if (role === undefined) delete roles[resource];
      else roles[resource] = role;
    });
  }

  wasStopped(resource: string): boolean {
    return this.#read(this.#localNode).stopped?.includes(resource) === true;
  }

  setStopped(resource: string): void {
    this.#change((node) => {
      delete node.roles[resource];
      node.stopped = [...new Set([...(node.stopped ?? []), resource])];
    });
  }

  #names(): string[] {
    return readdirSync(this.#directory)
      .filter((name) => existsSync(join(this.#directory, name, FILE)))
      .sort();
  }

  #read(node: string): SimulatedNode {
    try {
      const read: unknown = JSON.parse(readFileSync(join(this.#directory, node, FILE), "utf8"));
      if (nodeValidator.Check(read)) return read;
    } catch {
      // A new node, or a file that was damaged by hand, has no state.
    }
    return { attributes: {}, roles: {} };
  }

  #change(edit: (node: SimulatedNode) => void): void {
    const node = this.#read(this.#localNode);
    edit(node);
    writeFileSync(join(this.#directory, this.#localNode, FILE), `${JSON.stringify(node, null, 2)}\n`, { mode: 0o600 });
  }
}
