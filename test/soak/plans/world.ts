// A cluster's CIB over time, and what the controller and the agents write into it when a plan is executed.

import { type FakeResult, withResult } from "../../../runtime/formats/simulate/history-edit.ts";
import {
  editBelow,
  editChild,
  editNodeState,
  findNodeState,
  transientAttribute,
  withMembership,
  withNodeDown,
  withNodeState,
  withTransientAttribute,
} from "../../../runtime/formats/simulate/status-edit.ts";
import { type Element, element, withAttributes, withChildren } from "../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { Reachability } from "../../../runtime/services/scheduler/verify/precedence.ts";
import { attributesOnNode, type GraphAction, type TransitionGraph } from "../../../runtime/services/transition.ts";

export interface World {
  cib: Element;
  nowEpochSeconds: number;
  /** The next operation of this name fails. */
  failing?: string | undefined;
  /** Agents write node attributes. */
  readonly hasLiveAgents?: boolean;
  /** An operation has failed, or an agent has changed a node attribute. No plan could have foreseen that. */
  hasNews?: boolean;
  /** The recurring monitors that run, by resource and node. */
  readonly monitors: Map<string, Call>;
  /** By remote or guest node: the member that last connected to it. */
  readonly connections: Map<string, string>;
}

/** Later than any time in the reference cases. */
const START_EPOCH_SECONDS = 1_795_000_000;

export function worldOf(cib: Element, nowEpochSeconds = START_EPOCH_SECONDS): World {
  return { cib, nowEpochSeconds, monitors: new Map(), connections: new Map() };
}

/** An action of a plan. */
export interface Call extends FakeResult {
  readonly attributes: Readonly<Record<string, string>>;
  readonly agent: Readonly<Record<string, string | undefined>>;
}

/** By agent: the promotion score or ping result that it sets after each operation. A stop removes it. */
const AGENT_VALUES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ping: { start: "1000" },
  drbd: { start: "10000" },
  pgsql: { start: "100", promote: "1000", demote: "100" },
  redis: { start: "1", promote: "1000", demote: "1" },
};

/** A failure ends the plan, as it does in the controller. */
export function execute(world: World, graph: TransitionGraph): void {
  for (const { action } of new Reachability(graph.synapses).runnable) {
    const call = callOf(action);
    if (action.kind === "pseudo" && call.operation !== "stonith") continue;

    world.nowEpochSeconds += 1;
    world.cib = withNodeState(world.cib, call.node);
    // The controller takes back a connection's failed migration, so the scheduler never sees one.
    const isHandover = call.agent["type"] === "remote" && call.operation.startsWith("migrate_");
    if (call.operation === world.failing && !isHandover) {
      world.failing = undefined;
      world.hasNews = true;
      fail(world, call, 1);
      return;
    }
    (EFFECTS[call.operation] ?? succeed)(world, call);
  }
}

function callOf(action: GraphAction): Call {
  const attributes = attributesOnNode(action);
  const { id: resource = "", class: standard, provider, type } = action.primitive ?? {};
  const { operation, node = "" } = action;
  const intervalMs = Number(attributes["CRM_meta_interval"] ?? 0);
  const target = Number(attributes["CRM_meta_op_target_rc"] ?? 0);
  const agent = { class: standard, provider, type };
  return { resource, operation, node, intervalMs, target, result: target, exitReason: "", attributes, agent };
}

const EFFECTS: Readonly<Record<string, (world: World, call: Call) => void>> = {
  notify: () => undefined,
  do_shutdown: (world, { node }) => takeDown(world, node),
  stonith: (world, { node, attributes }) => {
    if (attributes["CRM_meta_stonith_action"] === "on") {
      setAttribute(world, node, "#node-unfenced", `${world.nowEpochSeconds}`);
      setAttribute(world, node, "#digests-all", attributes["CRM_meta_digests_all"] ?? "");
      setAttribute(world, node, "#digests-secure", attributes["CRM_meta_digests_secure"] ?? "");
    } else takeDown(world, node, `${world.nowEpochSeconds}`);
  },
  cancel: (world, { resource, node, intervalMs }) => {
    if (world.monitors.get(`${resource} ${node}`)?.intervalMs === intervalMs)
      world.monitors.delete(`${resource} ${node}`);
    // Some reference cases have entries with ids like CLONE-PRIMITIVE-N_monitor_INTERVAL.
    const key = `${resource}_monitor_${intervalMs}`;
    erase(world, node, (id) => id === key || (key.includes(":") && id.endsWith(key.replace(":", "-"))));
  },
  delete: (world, { resource, node }) => erase(world, node, (id) => id === resource),
  lrm_delete: (world, { resource, node }) => erase(world, node, (id) => id === resource),
  clear_failcount: (world, { resource, node }) => {
    const counters = [`fail-count-${resource}#`, `last-failure-${resource}#`];
    erase(world, node, (id, name) => id === `${resource}_last_failure_0` || counters.some((it) => name.startsWith(it)));
  },
};

function succeed(world: World, call: Call): void {
  const { resource, operation, node, agent } = call;
  record(world, call);
  if (call.intervalMs > 0) world.monitors.set(`${resource} ${node}`, call);

  if (operation === "stop") world.monitors.delete(`${resource} ${node}`);
  publish(world, call);

  if (agent["type"] !== "remote" || operation === "monitor") return;
  // The stop that ends a migration leaves the connection up.
  const isUp = operation !== "stop" || world.connections.get(resource) !== node;
  if (operation === "start" || operation === "migrate_from") world.connections.set(resource, node);
  const state = { remote_node: "true", in_ccm: `${isUp}`, ...(isUp ? { node_fenced: "0" } : {}) };
  world.cib = withMembership(withNodeState(world.cib, resource), resource, state);
}

function publish(world: World, { resource, operation, node, agent }: Call): void {
  const name = agent["type"] === "ping" ? "pingd" : `master-${resource}`;
  const values = world.hasLiveAgents ? AGENT_VALUES[agent["type"] ?? ""] : undefined;
  const value = values?.[operation];
  if (values === undefined || (value === undefined && operation !== "stop")) return;

  world.hasNews = true;
  if (value === undefined) erase(world, node, (_, other) => other === name);
  else setAttribute(world, node, name, value);
}

export function fail(world: World, call: Call, result: number): void {
  const { resource, operation, intervalMs, node } = call;
  record(world, { ...call, result });

  const subject = `${resource}#${operation}_${intervalMs}`;
  const state = findNodeState(world.cib, node);
  const count = Number((state && transientAttribute(state, `fail-count-${subject}`)) ?? 0) + 1;
  const isFatal = operation === "start" || operation === "stop";
  setAttribute(world, node, `fail-count-${subject}`, isFatal ? "INFINITY" : `${count}`);
  setAttribute(world, node, `last-failure-${subject}`, `${world.nowEpochSeconds}`);
}

function record(world: World, call: Call): void {
  const fresh = element("lrm_resource", { id: call.resource, ...call.agent });
  const isSame = ({ attributes }: Element) => attributes["id"] === call.resource;
  const recorder = { nowEpochSeconds: world.nowEpochSeconds, md5Hex };
  world.cib = editNodeState(world.cib, call.node, (state) =>
    editBelow(state, [element("lrm", { id: call.node }), element("lrm_resources")], (list) =>
      editChild(list, isSame, fresh, (history) => withResult(history, call, recorder)),
    ),
  );
}

function takeDown(world: World, node: string, fencedAt?: string): void {
  for (const [key, monitor] of world.monitors) if (monitor.node === node) world.monitors.delete(key);
  world.cib = editNodeState(withNodeDown(world.cib, node), node, (state) => {
    if (state.attributes["remote_node"] !== "true") return state;
    return withAttributes(state, { crmd: undefined, join: undefined, expected: undefined, node_fenced: fencedAt });
  });
}

export function setAttribute(world: World, node: string, name: string, value: string): void {
  world.cib = editNodeState(world.cib, node, (state) => withTransientAttribute(state, name, value));
}

function erase(world: World, node: string, matches: (id: string, name: string) => boolean): void {
  const isErased = ({ attributes }: Element) => matches(attributes["id"] ?? "", attributes["name"] ?? "");
  world.cib = editNodeState(world.cib, node, (state) => pruned(state, isErased));
}

/** Without the descendants that match. */
export function pruned(parent: Element, matches: (descendant: Element) => boolean): Element {
  const kept = parent.children.filter((child) => !matches(child));
  return withChildren(
    parent,
    kept.map((child) => pruned(child, matches)),
  );
}
