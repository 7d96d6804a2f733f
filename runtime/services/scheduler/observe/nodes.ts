// The list of nodes with their attributes: cluster members, and the nodes that connection resources imply.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { valuesOf } from "../../../model/cib/attribute-sets.ts";
import { hasMode } from "../../../model/cib/node-attributes.ts";
import { configuredNodes } from "../../../model/cib/sections.ts";
import { compareNames, sameText } from "../../../model/values/text.ts";
import type { Definitions, Primitive } from "../define/definitions.ts";
import { utilizationOf } from "../define/primitive.ts";
import type { NodeDraft } from "./drafts.ts";
import { seenStates } from "./sessions.ts";
import type { Node } from "./state.ts";

interface Identity {
  readonly id: string;
  readonly name: string;
  readonly kind: Node["kind"];
  readonly element?: Element | undefined;
}

const KIND_ATTRIBUTE = { member: "cluster", remote: "remote", guest: "container" } as const;

/**
 * All nodes: first in the order of the status section, then those without a node_state. Each starts as offline, until
 * membership.ts or remotes.ts has read its state.
 */
export function listNodes(definitions: Definitions, connections: readonly Primitive[]): NodeDraft[] {
  const identities = identify(definitions, connections);
  const byId = new Map([...identities.values()].map((identity) => [identity.id, identity]));

  const states = new Map<Identity, Element | undefined>();
  for (const state of seenStates(definitions.cib)) {
    const { id = "", uname = "" } = state.attributes;
    const identity = byId.get(id) ?? identities.get(uname.toLowerCase());
    if (identity !== undefined) states.set(identity, state);
  }
  for (const identity of identities.values()) if (!states.has(identity)) states.set(identity, undefined);

  return [...states.keys()].map((identity) => readNode(definitions, identity, states.get(identity)));
}

/** Gives the nodes their final order and index. */
export function sortNodes(nodes: readonly NodeDraft[]): Node[] {
  const sorted = nodes.toSorted((a, b) => compareNames(a.name, b.name));
  for (const [index, node] of sorted.entries()) node.index = index;
  return sorted;
}

/** The attributes of a remote or guest node without the transient ones. */
export function lastingAttributes(definitions: Definitions, { id, name, kind }: NodeDraft): Node["attributes"] {
  const element = configuredNodes(definitions.cib).find(({ attributes }) => attributes["id"] === id);
  return attributesOf(definitions, { id, name, kind, element }, undefined, false);
}

/** The configured nodes and those that connections imply, by name in lower case. */
function identify({ cib }: Definitions, connections: readonly Primitive[]): Map<string, Identity> {
  const identities = new Map<string, Identity>();
  for (const element of configuredNodes(cib)) {
    const { id, uname: name = id, type } = element.attributes;
    if (id === undefined || name === undefined || identities.has(name.toLowerCase())) continue;
    identities.set(name.toLowerCase(), { id, name, kind: type === "remote" ? "remote" : "member", element });
  }

  for (const { connectsTo: name, hostedBy } of connections) {
    if (name === undefined) continue;
    const configured = identities.get(name.toLowerCase());
    if (configured?.kind === "member") continue;
    const kind = hostedBy === undefined ? "remote" : "guest";
    identities.set(name.toLowerCase(), { id: name, name, ...configured, kind });
  }
  return identities;
}

function readNode(definitions: Definitions, identity: Identity, state: Element | undefined): NodeDraft {
  const { id, name, kind, element } = identity;
  const isCoordinator = kind === "member" && sameText(definitions.cib.attributes["dc-uuid"], id);
  const attributes = attributesOf(definitions, identity, state, isCoordinator);
  const isRemote = kind !== "member";
  const isSet = (mode: "standby" | "maintenance"): boolean => state !== undefined && hasMode(attributes, mode);

  return {
    index: 0,
    id,
    name,
    kind,
    presence: "offline",
    leaving: (attributes.get("shutdown") ?? "0") !== "0",
    standby: isSet("standby") ? "attribute" : undefined,
    maintenance: isSet("maintenance"),
    isCoordinator,
    expectedUp: false,
    fenced: isRemote && Number(state?.attributes["node_fenced"]) > 0,
    recordedMaintenance: isRemote && Number(state?.attributes["node_in_maintenance"]) > 0,
    attributes,
    capacity: utilizationOf(definitions, [childNamed(state, "transient_attributes"), element]),
    state,
  };
}

function attributesOf(
  { ruleInput, properties }: Definitions,
  { id, name, kind, element }: Identity,
  state: Element | undefined,
  isCoordinator: boolean,
): Map<string, string> {
  const permanent = valuesOf(element, "instance_attributes", ruleInput);
  const transient = valuesOf(childNamed(state, "transient_attributes"), "instance_attributes", ruleInput);
  const attributes = permanent.size === 0 ? transient : new Map([...permanent, ...transient]);

  attributes.set("#uname", name).set("#id", id).set("#kind", KIND_ATTRIBUTE[kind]).set("#is_dc", `${isCoordinator}`);
  if (properties.clusterName !== undefined) attributes.set("#cluster-name", properties.clusterName);
  const site =
    attributes.get("#site-name") ?? permanent.get("site-name") ?? properties.clusterName ?? transient.get("site-name");
  if (site !== undefined) attributes.set("#site-name", site);
  return attributes;
}
