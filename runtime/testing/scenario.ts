// Converts a test setup into a scenario. The setup lists services with their agents, or is a whole configuration. In
// the second case dummy agents replace the services, because such a test checks only placement.

import dummy from "../../plugins/agents/dummy.ts";
import stateful from "../../plugins/agents/stateful.ts";
import { type Element, element } from "../kernel/cib/element.ts";
import { configurationOf } from "../model/as-code/build.ts";
import { readDocument } from "../model/as-code/document.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import { lastWritten } from "../model/cib/moment.ts";
import { isPromotable as isPromotableClone } from "../model/cib/pools.ts";
import { remoteNodes } from "../model/cib/remote-nodes.ts";
import { readResource } from "../model/cib/resources.ts";
import { resourcePlaces } from "../model/edits/plan.ts";
import { WATCHDOG } from "../model/watchdog.ts";
import { withRemoteKeys } from "../sim/remote-keys.ts";
import { cibWith, initialCib, nodesSection, topLevelId } from "./configuration.ts";
import type { ClusterSetup, ConfiguredCluster, Service } from "./types.ts";

export interface NamedNode {
  readonly id: number;
  readonly name: string;
}

/** A remote or guest node. Its id is only an address in the simulated network. */
export interface NamedRemote extends NamedNode {
  /** The resource that runs a guest's machine. */
  readonly host: string | undefined;
}

export interface Scenario extends Omit<ClusterSetup, "nodes" | "remoteNodes"> {
  readonly names: readonly NamedNode[];
  readonly remotes: readonly NamedRemote[];
  /** The initial CIB. */
  readonly initialCib: Element;
  /** The top-level resource of each service: its clone, its group or itself. */
  readonly topLevelIds: Readonly<Record<string, string>>;
  /** Services that may run on several nodes at once. */
  readonly cloned: ReadonlySet<string>;
}

const DEFAULT_NODES = 3;

function numbered(names: readonly string[]): NamedNode[] {
  return names.map((name, at) => ({ id: at + 1, name }));
}

/** Finds the remote and guest nodes, and gives them their keys. */
function withRemotes(cib: Element, members: readonly NamedNode[]): Pick<Scenario, "initialCib" | "remotes"> {
  const found = [...remoteNodes(cib).values()].filter(({ kind }) => kind !== "bundle");
  const remotes = found.map(({ name, host }, at) => ({ id: members.length + 1 + at, name, host }));
  const names = remotes.map(({ name }) => name);
  return { initialCib: withRemoteKeys(cib, names), remotes };
}

function checkRemoteNames({ remoteNodes: names = [], resources }: ClusterSetup, members: readonly NamedNode[]): void {
  const taken = new Set([...members.map(({ name }) => name), ...Object.keys(resources)]);
  for (const name of names) {
    if (taken.has(name)) throw new Error(`The remote node ${name} has the name of a node or a resource. Rename it.`);
    taken.add(name);
  }
}

export function buildScenario(setup: ClusterSetup | ConfiguredCluster): Scenario {
  if ("configuration" in setup) return scenarioOfConfiguration(setup);
  const { nodes = DEFAULT_NODES, resources } = setup;
  const names = numbered(Array.from({ length: nodes }, (_, at) => `n${at + 1}`));
  checkRemoteNames(setup, names);
  const topLevelIds = Object.fromEntries(
    Object.entries(resources).map(([id, service]) => [id, topLevelId(id, service)]),
  );
  return { ...setup, names, ...withRemotes(initialCib(setup, names), names), topLevelIds, cloned: new Set() };
}

function scenarioOfConfiguration({ configuration, nodes = ["n1", "n2", "n3"], seed = 1 }: ConfiguredCluster): Scenario {
  const names = numbered(nodes);
  const empty = cibWith(element("configuration", {}, [nodesSection(names)]));

  // Plain data, as it would come out of the sandbox.
  const document = readDocument(JSON.parse(JSON.stringify(configuration)));
  // A fenced node stays off until the test boots it.
  const { "fencing-action": _, ...others } = document.properties ?? {};
  const adjusted = { ...document, properties: { ...others, "stonith-action": "off" } };
  const built = configurationOf(adjusted, empty, () => ({ timeouts: {} }));
  const initialCib = cibWith(built.configuration);

  const reading = configurationAt(initialCib, lastWritten(initialCib));
  const resources: Record<string, Service> = {};
  const topLevelIds: Record<string, string> = {};
  const cloned = new Set<string>();
  let hasWatchdog = false;
  for (const [id, { element: primitive, parents }] of resourcePlaces(initialCib)) {
    if (primitive.name !== "primitive") continue;
    hasWatchdog ||= primitive.attributes["type"] === WATCHDOG;
    if (primitive.attributes["class"] === "stonith" || remoteNodes(initialCib).has(id)) continue;
    const [outer = primitive] = parents;
    const isPromotable = isPromotableClone(readResource(reading, outer));
    resources[id] = isPromotable ? { agent: stateful, promotable: true } : { agent: dummy };
    topLevelIds[id] = outer.attributes["id"] ?? id;
    if (outer.name !== "primitive" && outer.name !== "group" && !isPromotable) cloned.add(id);
  }

  return {
    seed,
    names,
    ...withRemotes(initialCib, names),
    resources,
    topLevelIds,
    cloned,
    ...(hasWatchdog && { fencing: "watchdog" }),
  };
}
