// Injects pretended events into a CIB before a simulation plans: changes of quorum, the watchdog, nodes and tickets,
// and operation results.

import { type Element, element, withAttributes } from "../../kernel/cib/element.ts";
import { type OperationKey, parseOperationKey } from "../../model/cib/operation-key.ts";
import { findConfiguredNode } from "../../model/cib/sections.ts";
import type { Agent, Definition, Instance, Observation } from "../../services/scheduler/mod.ts";
import { type DraftOptions, StatusDraft } from "./status-draft.ts";
import {
  asSuccessor,
  editBelow,
  editChild,
  findNodeState,
  NODE_UP,
  withMembership,
  withMerged,
  withNodeDown,
  withNodeState,
  withPair,
  withTicket,
} from "./status-edit.ts";

/** RESOURCE_OPERATION_INTERVALMS@NODE=RC. */
export interface OperationSpec extends OperationKey {
  /** As it was written. */
  readonly text: string;
  readonly node: string;
  readonly result: number;
}

export interface Injections {
  readonly quorum?: string;
  readonly watchdog?: string;
  readonly nodesUp: readonly string[];
  readonly nodesDown: readonly string[];
  readonly nodesFailed: readonly string[];
  readonly ticketsGranted: readonly string[];
  readonly ticketsRevoked: readonly string[];
  readonly ticketsStandby: readonly string[];
  readonly ticketsActivated: readonly string[];
  readonly operations: readonly OperationSpec[];
}

export interface Injected {
  readonly cib: Element;
  /** What was done. */
  readonly lines: readonly string[];
  /** What was left out, and why. */
  readonly remarks: readonly string[];
}

interface InjectedEvent {
  readonly line: string;
  readonly apply: (cib: Element) => Element;
}

/** The events in the order in which they are applied. The order of the command's options does not matter. */
function eventsOf(injections: Injections): InjectedEvent[] {
  const { quorum, watchdog } = injections;
  const events: InjectedEvent[] = [];
  const add = (line: string, apply: InjectedEvent["apply"]) => events.push({ line, apply });

  if (quorum !== undefined) add(`Setting quorum: ${quorum}`, (cib) => withAttributes(cib, { "have-quorum": quorum }));
  if (watchdog !== undefined)
    add(`Setting watchdog: ${watchdog}`, (cib) => withProperty(cib, "have-watchdog", watchdog));

  for (const node of injections.nodesUp)
    add(`Bringing node ${node} online`, (cib) => withMembership(withNode(cib, node), node, NODE_UP));
  for (const node of injections.nodesDown)
    add(`Taking node ${node} offline`, (cib) => withNodeDown(withNode(cib, node), node));
  for (const node of injections.nodesFailed)
    add(`Failing node ${node}`, (cib) => withMembership(withNode(cib, node), node, { ...NODE_UP, in_ccm: "false" }));

  for (const ticket of injections.ticketsGranted)
    add(`Granting ticket ${ticket}`, (cib) => withTicket(cib, ticket, { granted: "true" }));
  for (const ticket of injections.ticketsRevoked)
    add(`Revoking ticket ${ticket}`, (cib) => withTicket(cib, ticket, { granted: "false" }));
  for (const ticket of injections.ticketsStandby)
    add(`Making ticket ${ticket} standby`, (cib) => withTicket(cib, ticket, { standby: "true" }));
  for (const ticket of injections.ticketsActivated)
    add(`Activating ticket ${ticket}`, (cib) => withTicket(cib, ticket, { standby: "false" }));
  return events;
}

/** Undefined if malformed. */
export function parseOperationSpec(text: string): OperationSpec | undefined {
  const [, key = "", node = "", result] = /^([^@]+)@([^=]+)=(-?\d{1,9})$/.exec(text) ?? [];
  const operation = parseOperationKey(key);
  return operation && { ...operation, text, node, result: Number(result) };
}

/** As in crm_simulate, quorum alone does not count. */
export function hasInjections(injections: Injections): boolean {
  const { quorum: _, ...others } = injections;
  return others.operations.length > 0 || eventsOf(others).length > 0;
}

/** The nodes that events name and the CIB lacks. Empty if --node-up is given, because missing nodes are then added. */
export function unknownNodes(cib: Element, { nodesUp, nodesDown, nodesFailed, operations }: Injections): string[] {
  if (nodesUp.length > 0) return [];
  return [...nodesDown, ...nodesFailed, ...operations.map(({ node }) => node)].filter((node) => !hasNode(cib, node));
}

export function inject(cluster: Observation, cib: Element, injections: Injections, options: DraftOptions): Injected {
  const events = eventsOf(injections);
  const lines = events.map(({ line }) => line);
  const changed = events.reduce((edited, { apply }) => apply(edited), cib);

  const remarks: string[] = [];
  const { operations } = injections;
  const status = new StatusDraft(operations.map(({ node }) => node).reduce(withNode, changed), options);
  for (const spec of operations) {
    lines.push(`Injecting ${spec.text} into the configuration`);
    const agent = agentOf(cluster, spec.resource);
    if (agent === undefined) {
      remarks.push(omissionText(cluster, spec));
      continue;
    }
    const ran = { ...spec, target: 0, exitReason: "Simulated action result" };
    lines.push(...status.countFailure(ran));
    status.record(ran, agent);
  }
  return { cib: asSuccessor(cib, status.toCib()), lines, remarks };
}

function hasNode(cib: Element, node: string): boolean {
  return (findNodeState(cib, node) ?? findConfiguredNode(cib, node)) !== undefined;
}

/** Adds what is missing of a node: its configuration and its state. */
function withNode(cib: Element, node: string): Element {
  if (hasNode(cib, node)) return withNodeState(cib, node);
  const path = [element("configuration"), element("nodes")];
  const configured = editBelow(cib, path, (nodes) => withMerged(nodes, element("node", { id: node, uname: node })));
  return withNodeState(configured, node);
}

function withProperty(cib: Element, name: string, value: string): Element {
  const fresh = element("cluster_property_set", { id: "cib-bootstrap-options" });
  const isBootstrap = ({ attributes }: Element): boolean => attributes["id"] === fresh.attributes["id"];
  return editBelow(cib, [element("configuration"), element("crm_config")], (section) =>
    editChild(section, isBootstrap, fresh, (set) => withPair(set, name, value)),
  );
}

/** An instance of an anonymous clone may be named without its number. */
function agentOf({ instances }: Observation, resource: string): Agent | undefined {
  const isNamed = ({ id, primitive, service }: Instance): boolean =>
    id === resource || (primitive.id === resource && service.pool?.unique !== true);
  return instances.find(isNamed)?.primitive.agent;
}

function omissionText({ services }: Observation, { resource, text }: OperationSpec): string {
  const isNamed = (definition: Definition): boolean =>
    definition.id === resource || (definition.kind === "clone" && definition.content.id === resource);
  return services.some(({ definition }) => isNamed(definition))
    ? `Only primitives have operations, so "${text}" was ignored. Name a primitive or an instance of one.`
    : `The CIB has no resource "${resource}", so "${text}" was ignored. Name a resource as the status above does.`;
}
