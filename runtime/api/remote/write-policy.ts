// Decides what an agent on a remote node may write: the attributes of that node, and the properties and attributes for
// which its resource has a grant. See docs/topics/remote-grants.md.

import type { Element } from "../../kernel/cib/element.ts";
import { grantsOf, knownWrites, primaryIn, recordedPrimary, targetsHost } from "../../model/cib/remote-grants.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { findConfiguredNode } from "../../model/cib/sections.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { allNodes } from "../../model/edits/plan.ts";
import { type Entry, entriesOf, historiesOf, isProbe, STATUS } from "../../model/history/entries.ts";
import { oneLine } from "../../model/one-line.ts";
import type { RefusedWrite } from "../../model/records/refused-writes.ts";
import { isGrantable } from "../../model/validate/options.ts";
import { attributeRefusal } from "../../node/remote/own-attributes.ts";
import { resourcesAllowedOn } from "../../node/remote/placement.ts";
import { attributesOf } from "../../node/remote/view.ts";
import { activeResources } from "../../services/controller/status/history.ts";

const MAX_SUBJECT_CHARACTERS = 200;

export interface Writer {
  readonly node: string;
  /** The instance whose agent calls. Undefined for an operator, and for a resource that the node is not entitled to. */
  readonly instance: string | undefined;
  /** The call is part of a monitor or probe. */
  readonly isMonitor?: boolean;
}

export interface Target {
  /** Undefined for a cluster property. */
  readonly node: string | undefined;
  readonly name: string;
}

export interface Write extends Target {
  /** Null deletes it. */
  readonly value: string | null;
  readonly isTransient?: true;
}

export interface Refusal extends RefusedWrite {
  /** Why no grant helps, as a sentence. */
  readonly obstacle?: string;
}

export function subjectOf({ node, name }: Target): string {
  const subject = node === undefined ? `the property ${name}` : `the attribute ${name} of ${node}`;
  return oneLine(subject, MAX_SUBJECT_CHARACTERS);
}

/**
 * Why the write is refused; undefined if it is allowed. The first rule that applies decides:
 * - A name or value that `attributeRefusal` forbids is refused.
 * - A node may write its own attributes.
 * - Any other write is refused unless the agent of a resource makes it, and the name does not control the cluster.
 * - An agent in a guest may write its resource's transient attributes on the guest's host.
 * - An attribute of another node is refused unless that node is a peer of the resource (`isPeer`).
 * - The resource needs a grant for the name. Even then, a monitor may not name a new primary (`namesPrimaryLate`).
 */
export function refusalOf(cib: Element, writer: Writer, write: Write): Refusal | undefined {
  const { node, name, value } = write;
  const subject = subjectOf(write);
  const obstacle = attributeRefusal(node === undefined ? new Map() : attributesOf(cib, nodeId(cib, node)), name, value);
  if (obstacle !== undefined) return { subject, obstacle };
  if (node === writer.node) return undefined;

  const grant = grantFor(write);
  if (writer.instance === undefined || !isGrantable(grant)) return { subject };
  if (isOwnOnHost(cib, writer, write)) return undefined;

  const id = baseId(writer.instance);
  if (node !== undefined && !isPeer(cib, id, node)) return { subject, obstacle: `${id} may not run on ${node}.` };
  if (!grantsOf(cib, id).includes(grant)) return { subject, grant };
  if (!namesPrimaryLate(cib, id, writer, write)) return undefined;
  return { subject, grant, obstacle: "Running replicas would not notice it: see docs/topics/remote-grants.md." };
}

/**
 * Whether a monitor would name a new primary in the property while replicas may be running. The probe of Redis does so
 * to make up for a write that its promotion has lost. But replicas read the property only when they start, so they
 * would stay empty, and nothing would show that.
 */
function namesPrimaryLate(cib: Element, id: string, writer: Writer, { node, name, value }: Write): boolean {
  if (!writer.isMonitor || node !== undefined || name !== knownWrites(cib, id).primaryProperty) return false;
  if (value === null || primaryIn(value) === recordedPrimary(cib, name)) return false;

  return allNodes(cib).some((other) => other.name !== writer.node && mayBeActive(cib, id, other.name));
}

/** Whether the resource is active on the node, or is allowed there and has not been probed yet. */
function mayBeActive(cib: Element, id: string, node: string): boolean {
  const isProbed = historyOn(cib, id, node).some(({ status }) => status !== STATUS.pending);
  if (!isProbed) return resourcesAllowedOn(cib, node).has(id);
  return activeResources(cib, nodeId(cib, node)).map(baseId).includes(id);
}

export function grantFor({ node, name }: Target): string {
  return `${node === undefined ? "property" : "attribute"}:${name}`;
}

/**
 * Whether the resource may run on the node, or has run there. So a node stays a peer after a ban: the primary must
 * still mark its data as outdated. If the resource addresses the hosts of its guests
 * (`container-attribute-target=host`), those hosts are peers too.
 */
export function isPeer(cib: Element, id: string, node: string): boolean {
  const concerns = (resource: string, candidate: string): boolean =>
    resourcesAllowedOn(cib, candidate).has(resource) || !historyOn(cib, resource, candidate).every(isProbe);
  if (concerns(id, node)) return true;

  const guests = targetsHost(cib, id) ? [...remoteNodes(cib).values()] : [];
  return guests.some(({ name, host }) => host !== undefined && concerns(id, name) && concerns(host, node));
}

function historyOn(cib: Element, id: string, node: string): Entry[] {
  return historiesOf(nodeState(cib, nodeId(cib, node)))
    .filter(({ attributes }) => baseId(attributes["id"] ?? "") === id)
    .flatMap(entriesOf);
}

/** A guest needs no grant for the transient attributes of its host that are named after the resource. */
function isOwnOnHost(cib: Element, { node: guest, instance = "" }: Writer, write: Write): boolean {
  const { node, name, isTransient } = write;
  const id = baseId(instance);
  const host = remoteNodes(cib).get(guest)?.host;
  if (!isTransient || node === undefined || host === undefined || !targetsHost(cib, id)) return false;

  const isOwnName = name === `master-${id}` || name === `master-${instance}` || name.startsWith(`${id}-`);
  return isOwnName && activeResources(cib, nodeId(cib, node)).includes(host);
}

function nodeId(cib: Element, node: string): string {
  return findConfiguredNode(cib, node)?.attributes["id"] ?? node;
}
