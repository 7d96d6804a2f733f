// Simulated clusters for the what-if tests, and the snapshot that a client would get from one.

import assert from "node:assert/strict";
import { predict, type Snapshot } from "../../../../runtime/advice/forecast/predict.ts";
import type { JoinedReport } from "../../../../runtime/advice/forecast/survivors.ts";
import type { NodeLoss } from "../../../../runtime/advice/forecast/types.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../../runtime/kernel/cib/element.ts";
import type { CibPath } from "../../../../runtime/kernel/messages.ts";
import { configurationAt } from "../../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import {
  definitionOn,
  PREFLIGHT_ATTRIBUTE,
  type Preflight,
  preflightText,
  primitivesById,
} from "../../../../runtime/model/records/preflight.ts";
import { createCibRedactor } from "../../../../runtime/model/secrets.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { attributeEdit } from "../../../../runtime/services/attributes/edits.ts";
import { Cluster, EPOCH_MS } from "../../services/cluster.ts";

export const SETTLE_MS = 30_000;

type Values = Readonly<Record<string, string | number | boolean>>;

export function pairs(tag: string, id: string, values: Values): string {
  const list = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return list.length === 0 ? "" : `<${tag} id="${id}">${list.join("")}</${tag}>`;
}

/** Every service has a password, so that redaction changes it. */
export function service(id: string, meta: Values = {}, content = ""): string {
  const sets =
    pairs("instance_attributes", `${id}-is`, { password: "hunter22" }) + pairs("meta_attributes", `${id}-meta`, meta);
  return `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${sets}${content}</primitive>`;
}

export function clone(id: string, meta: Values = {}, content = ""): string {
  return `<clone id="${id}-clone">${pairs("meta_attributes", `${id}-clone-meta`, meta)}${service(id, {}, content)}</clone>`;
}

export function device(id: string, parameters: Values = {}, meta: Values = {}): string {
  const sets = pairs("instance_attributes", `${id}-is`, parameters) + pairs("meta_attributes", `${id}-meta`, meta);
  return `<primitive id="${id}" class="stonith" type="systole:dummy">${sets}</primitive>`;
}

export function location(id: string, node: string, score: number | string): string {
  return `<rsc_location id="${id}-on-${node}" rsc="${id}" node="${node}" score="${score}"/>`;
}

export interface Setup {
  readonly count?: number;
  readonly resources: string;
  /** Default: one that fences all nodes. */
  readonly devices?: string;
  readonly constraints?: string;
  readonly properties?: Values;
  /** Further sections of the configuration, and the content of <nodes>. */
  readonly sections?: string;
  readonly nodes?: string;
  /** Called before the nodes start, and after they have settled. */
  readonly before?: (cluster: Cluster) => void;
  readonly after?: (cluster: Cluster) => void;
}

export function settledCluster(setup: Setup): Cluster {
  const { count = 3, resources, devices = device("power"), constraints = "", sections = "", nodes } = setup;
  const properties = pairs("cluster_property_set", "options", { "stonith-action": "off", ...setup.properties });
  const cluster = new Cluster(
    count,
    `<crm_config>${properties}</crm_config>${nodes === undefined ? "<nodes/>" : `<nodes>${nodes}</nodes>`}<resources>${devices}${resources}</resources><constraints>${constraints}</constraints>${sections}`,
  );
  const ids = cluster.nodes.map(({ id }) => id);
  setup.before?.(cluster);
  cluster.start(...ids);
  cluster.view(ids);
  cluster.run(SETTLE_MS);
  setup.after?.(cluster);
  cluster.run(SETTLE_MS);
  return cluster;
}

export function setAttribute(cluster: Cluster, node: number, name: string, value: string): void {
  cluster.input(node, { type: "attribute", name, value });
  cluster.run(1_000);
}

/** `set`: the path of an attribute set within the configuration. */
export function setPair(cluster: Cluster, set: CibPath, name: string, value: string): void {
  const path = [{ name: "configuration" }, ...set, { name: "nvpair", id: `${set.at(-1)?.id}-${name}` }];
  const edits = [{ edit: "set" as const, path, attributes: { name, value } }];
  cluster.input(1, { type: "change", request: { id: name, who: "test", why: "", edits } });
}

/** Cuts the power of the node, and lets the others react. */
export function lose(cluster: Cluster, id: number): void {
  cluster.kill(id);
  cluster.view(cluster.nodes.filter(({ up }) => up).map((node) => node.id));
  cluster.run(SETTLE_MS);
}

/** By service: "n1 n2* n3", where the star marks the promoted role. */
export function placement(cluster: Cluster): Map<string, Set<string>> {
  const places = new Map<string, Set<string>>();
  for (const { name, services } of cluster.nodes) {
    for (const [id, state] of services) {
      const nodes = places.get(id) ?? new Set();
      places.set(id, nodes.add(name));
      if (state === "promoted") nodes.add(`${name}*`);
    }
  }
  return places;
}

export function redacted(cib: Element): Element {
  return createCibRedactor(childNamed(cib, "configuration") ?? assert.fail(), new Set()).shown(cib);
}

export function snapshotOf(cluster: Cluster, changes: Partial<JoinedReport> = {}): Snapshot {
  const { id, name, machine } = cluster.nodes.find(({ up }) => up) ?? assert.fail();
  const count = cluster.nodes.length;
  const twoNode = count === 2;
  const report: JoinedReport = {
    cluster: "shop",
    node: { id, name, incarnation: 1, pid: 1, startedEpochMs: 0, version: "0.1.0", featureLevel: 5 },
    epochMs: EPOCH_MS + cluster.nowMs,
    nodes: cluster.nodes.map((node) => ({ id: node.id, name: node.name, votes: 1 })),
    standing: machine.standing ?? assert.fail(),
    quorum: {
      neededVotes: twoNode ? 1 : Math.floor(count / 2) + 1,
      twoNode,
      waitForAll: twoNode,
      autoTieBreaker: false,
    },
    detectionTimeoutMs: 1_000,
    cib: machine.cib,
    transport: { name: "udp", links: [], peers: [] },
    inFlight: [],
    plugins: { confinement: "sandboxed", held: "", used: [] },
    operations: [],
    fencingHistory: machine.fencingHistory,
    acceptsLoss: false,
    longestLagMs: 0,
    stateDirectory: "",
    stopping: false,
    ...changes,
  };
  return { report, events: cluster.events };
}

/**
 * With all that the members report: "power" reads each node as on, and every preflight is ready, except on the nodes of
 * `preflights`.
 */
export function observedSnapshot(
  cluster: Cluster,
  preflights: Readonly<Record<string, Preflight>> = {},
  changes: Partial<Snapshot["report"]> = {},
): Snapshot {
  const { report, events } = snapshotOf(cluster, changes);
  const moment = momentAt(report.epochMs);
  const primitives = [...primitivesById(configurationAt(report.cib, moment)).values()];
  const edits = report.nodes.flatMap(({ id, name }) => {
    const result = preflights[name] ?? { state: "ready" };
    const services = primitives.filter(({ config }) => config.attributes["class"] !== "stonith");
    const results = services.map((one) => [definitionOn(report.cib, one, name, moment), result] as const);
    return attributeEdit(report.cib, `${id}`, PREFLIGHT_ATTRIBUTE, preflightText(results, new Set())) ?? [];
  });
  const edited = applyEdits(report.cib, edits);
  assert.ok(edited.ok);

  const readers = report.nodes.map(({ name }) => name);
  const readings = readers.map((from) => ({ from, power: "on" as const, tookMs: 1 }));
  const nodes = readers.map((name) => ({ name, devices: [{ id: "power", type: "systole:dummy", readings }] }));
  return { report: { ...report, cib: edited.cib }, events, board: { nodes, readers, silent: [] } };
}

export function lossOf(snapshot: Snapshot, node: string): NodeLoss {
  const only = snapshot.report.nodes.find(({ name }) => name === node) ?? assert.fail(node);
  return runToCompletion(predict(snapshot, only)).losses[0] ?? assert.fail();
}
