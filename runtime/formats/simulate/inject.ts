// The events that a simulation pretends before it plans: quorum, the watchdog, nodes, tickets and operation results.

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

interface EventKind {
  readonly subjects: (injections: Injections) => readonly string[];
  readonly line: (subject: string) => string;
  readonly apply: (cib: Element, subject: string) => Element;
}

/** In the order in which they are applied, whatever that of the options. */
const EVENT_KINDS: readonly EventKind[] = [
  {
    subjects: ({ quorum }) => (quorum === undefined ? [] : [quorum]),
    line: (value) => `Setting quorum: ${value}`,
    apply: (cib, value) => withAttributes(cib, { "have-quorum": value }),
  },
  {
    subjects: ({ watchdog }) => (watchdog === undefined ? [] : [watchdog]),
    line: (value) => `Setting watchdog: ${value}`,
    apply: (cib, value) => withProperty(cib, "have-watchdog", value),
  },
  {
    subjects: ({ nodesUp }) => nodesUp,
    line: (node) => `Bringing node ${node} online`,
    apply: (cib, node) => withMembership(withNode(cib, node), node, NODE_UP),
  },
  {
    subjects: ({ nodesDown }) => nodesDown,
    line: (node) => `Taking node ${node} offline`,
    apply: (cib, node) => withNodeDown(withNode(cib, node), node),
  },
  {
    subjects: ({ nodesFailed }) => nodesFailed,
    line: (node) => `Failing node ${node}`,
    apply: (cib, node) => withMembership(withNode(cib, node), node, { ...NODE_UP, in_ccm: "false" }),
  },
  {
    subjects: ({ ticketsGranted }) => ticketsGranted,
    line: (ticket) => `Granting ticket ${ticket}`,
    apply: (cib, ticket) => withTicket(cib, ticket, { granted: "true" }),
  },
  {
    subjects: ({ ticketsRevoked }) => ticketsRevoked,
    line: (ticket) => `Revoking ticket ${ticket}`,
    apply: (cib, ticket) => withTicket(cib, ticket, { granted: "false" }),
  },
  {
    subjects: ({ ticketsStandby }) => ticketsStandby,
    line: (ticket) => `Making ticket ${ticket} standby`,
    apply: (cib, ticket) => withTicket(cib, ticket, { standby: "true" }),
  },
  {
    subjects: ({ ticketsActivated }) => ticketsActivated,
    line: (ticket) => `Activating ticket ${ticket}`,
    apply: (cib, ticket) => withTicket(cib, ticket, { standby: "false" }),
  },
];

/** Undefined if malformed. */
export function parseOperationSpec(text: string): OperationSpec | undefined {
  const [, key = "", node = "", result] = /^([^@]+)@([^=]+)=(-?\d{1,9})$/.exec(text) ?? [];
  const operation = parseOperationKey(key);
  return operation && { ...operation, text, node, result: Number(result) };
}

/** As in crm_simulate, quorum alone does not count. */
export function hasInjections(injections: Injections): boolean {
  const { quorum: _, ...others } = injections;
  return others.operations.length > 0 || EVENT_KINDS.some(({ subjects }) => subjects(others).length > 0);
}

/** The nodes that events name and the CIB lacks. Together with --node-up, they are added. */
export function unknownNodes(cib: Element, { nodesUp, nodesDown, nodesFailed, operations }: Injections): string[] {
  if (nodesUp.length > 0) return [];
  return [...nodesDown, ...nodesFailed, ...operations.map(({ node }) => node)].filter((node) => !hasNode(cib, node));
}

export function inject(cluster: Observation, cib: Element, injections: Injections, options: DraftOptions): Injected {
  const events = EVENT_KINDS.flatMap((kind) => kind.subjects(injections).map((subject) => ({ ...kind, subject })));
  const lines = events.map(({ line, subject }) => line(subject));
  const changed = events.reduce((edited, { apply, subject }) => apply(edited, subject), cib);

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
