// The roster: the cluster's nodes and the state of its key, as two cluster properties in the replicated log.
//
// The cluster acts on the roster, not on a node's configuration file, which may be out of date. services/roster/ keeps
// the two in sync.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configSection, propertyPath, RECORD_SET } from "../cib/sections.ts";
import { endpointsOf, entryOf, type Links, nodeEntrySchema, nodeListSchema, transportAddress } from "../node-list.ts";
import { sameText, tryParseJson } from "../values/text.ts";

export const ROSTER_PROPERTY = "systole-nodes";
export const KEY_PROPERTY = "systole-key";

const nodeId = nodeEntrySchema.properties.id;

export const fingerprintSchema = Type.String({ pattern: "^[0-9a-f]{12}$" });

/** A node's generation rises when its machine is replaced. See `replaced` below. */
export const MAX_GENERATION = 4_095;

const nodeLinksSchema = Type.Object({ node: nodeId, links: nodeEntrySchema.properties.links });

// Both records are open objects: a later release may add members.
const rosterSchema = Type.Object({
  /** Counts the changes of `nodes`. */
  version: Type.Integer({ minimum: 1 }),
  nodes: nodeListSchema,
  /** The highest id that a node has ever had. */
  lastId: nodeId,
  /** The most recently removed nodes, oldest first. An id stays with its name. */
  removed: Type.Array(nodeEntrySchema),
  /**
   * Nodes that have not been members since they were added. They run nothing, so they count as down without a fence.
   */
  unstarted: Type.Array(nodeId),
  /**
   * Nodes that have not been members since the present era (eras.ts) began. Their stores may give them a quorum of
   * their own.
   */
  missedEra: Type.Optional(Type.Array(nodeId)),
  /** For each `node`, the ids of the entries that it has yet to write to its configuration file. */
  outdated: Type.Array(Type.Object({ node: nodeId, entries: Type.Array(nodeId) })),
  /** Nodes whose files differed in nodes or votes, apart from the `outdated` entries, when they were last online. */
  differingLists: Type.Optional(Type.Array(nodeId)),
  /** New addresses that are used beside those in `nodes`, until all members have verified them. */
  pendingLinks: Type.Optional(Type.Array(nodeLinksSchema)),
  /** Old addresses that are used beside those in `nodes`, until no file has them. */
  formerLinks: Type.Optional(Type.Array(nodeLinksSchema)),
  /** Nodes whose machine was replaced: the lowest generation that is accepted, and the addresses of the old machine. */
  replaced: Type.Optional(
    Type.Array(Type.Object({ ...nodeLinksSchema.properties, generation: Type.Integer({ minimum: 1 }) })),
  ),
});

const keyChangeSchema = Type.Object({
  fingerprint: fingerprintSchema,
  /**
   * `learn`: each node stores the new key and accepts it. `use`: all have it, and each sends with it. `forget`: all
   * send with it, and each deletes the old one. It ends as `done`, or, from `learn` only, as `dropped`.
   */
  phase: Type.Enum(["learn", "use", "forget", "done", "dropped"]),
  /** The cluster generated this key, so it may delete it. A key that an operator copied to the nodes is kept. */
  generated: Type.Boolean(),
});

const keyStateSchema = Type.Object({
  change: Type.Optional(keyChangeSchema),
  /** Names the only invitation whose token counts. Not a secret. */
  invitation: Type.Optional(Type.String()),
});

export type Roster = Static<typeof rosterSchema>;
export type NodeLinks = Static<typeof nodeLinksSchema>;
export type KeyChange = Static<typeof keyChangeSchema>;
export type KeyState = Static<typeof keyStateSchema>;

/** The roster. Undefined until all members of a primary view run a release that keeps a roster. */
export const rosterOf = recordReader(ROSTER_PROPERTY, Compile(rosterSchema));

const readKeyState = recordReader(KEY_PROPERTY, Compile(keyStateSchema));
const NO_KEY_STATE: KeyState = {};

/** True if a node of this name was removed, so that a message need not take the name for a typo. */
export function wasRemoved(cib: Element, name: string): boolean {
  return rosterOf(cib)?.removed.some((node) => sameText(node.name, name)) === true;
}

export function keyStateOf(cib: Element): KeyState {
  return readKeyState(cib) ?? NO_KEY_STATE;
}

export function rosterEdit(roster: Roster): CibEdit {
  return recordEdit(ROSTER_PROPERTY, roster);
}

export function keyStateEdit(state: KeyState): CibEdit {
  return recordEdit(KEY_PROPERTY, state);
}

export function isUnderWay(change: KeyChange | undefined): change is KeyChange & { phase: "learn" | "use" | "forget" } {
  return change !== undefined && change.phase !== "done" && change.phase !== "dropped";
}

export function outdatedEntries({ outdated }: Roster, node: NodeId): readonly NodeId[] {
  return outdated.find((one) => one.node === node)?.entries ?? [];
}

export function linksIn(list: readonly NodeLinks[] | undefined, node: NodeId): Links | undefined {
  return list?.find((one) => one.node === node)?.links;
}

export function replacementOf({ replaced }: Roster, node: NodeId): NonNullable<typeof replaced>[number] | undefined {
  return replaced?.find((one) => one.node === node);
}

/** True while a replaced node waits for its new machine. */
export function isVacant(roster: Roster, node: NodeId): boolean {
  return roster.unstarted.includes(node) && replacementOf(roster, node) !== undefined;
}

/** Describes the incomplete changes of the node list or the key. */
export function pendingRosterChanges(cib: Element): string[] {
  const roster = rosterOf(cib);
  const { change } = keyStateOf(cib);
  const pending = roster === undefined ? [] : pendingNodeChanges(roster);
  return isUnderWay(change) ? [...pending, keyChangeText(change)] : pending;
}

function pendingNodeChanges(roster: Roster): string[] {
  const awaited = roster.nodes.filter(({ id }) => isVacant(roster, id));
  return [
    ...roster.outdated.map((one) => outdatedText(roster, one)),
    ...(roster.pendingLinks ?? []).map((one) => pendingLinksText(roster, one)),
    ...awaited.map(({ name }) => `${name} waits for its new machine. For a new token: systole member replace ${name}`),
  ];
}

function pendingLinksText({ nodes }: Roster, pending: NodeLinks): string {
  const { name, links } = entryOf(nodes, pending.node) ?? { name: `node ${pending.node}`, links: [] };
  const withdraw = `systole member address ${name} ${links.map(transportAddress).join(" ")}`;
  return `${name} changes to ${endpointsOf(pending).join(", ")} as soon as the other nodes reach it there. To withdraw this: ${withdraw}`;
}

function outdatedText({ nodes, removed }: Roster, { node, entries }: Roster["outdated"][number]): string {
  const nameOf = (id: NodeId) => [...nodes, ...removed].find((one) => one.id === id)?.name ?? `node ${id}`;
  const changes = entries.map(
    (id) => `${nameOf(id)} ${nodes.some((one) => one.id === id) ? "added or changed" : "removed"}`,
  );
  return `The configuration file of ${nameOf(node)} has an old list of nodes (${changes.join(", ")}). ${nameOf(node)} updates it when it is online and upgraded; if it is, "systole events" says why it cannot.`;
}

function keyChangeText({ fingerprint, phase }: KeyChange): string {
  const next =
    phase === "learn"
      ? "It is rolled back unless every node receives the key."
      : "It completes when every node has been online. Until then the old key is accepted, too.";
  return `The change to the cluster key ${fingerprint} is under way. ${next}`;
}

function pairId(property: string): string {
  return property.replace("systole", RECORD_SET);
}

export function recordEdit(property: string, record: object): CibEdit {
  const path = propertyPath(RECORD_SET, pairId(property));
  return { edit: "set", path, attributes: { name: property, value: JSON.stringify(record) } };
}

/**
 * Returns a reader for a JSON record in a cluster property. The same element gives the same object, so callers may
 * compare records by identity. An unreadable record counts as absent.
 */
export function recordReader<Value>(
  property: string,
  validator: { Check(value: unknown): value is Value },
): (cib: Element) => Value | undefined {
  const id = pairId(property);
  const parsed = new WeakMap<Element, Value | undefined>();
  return (cib) => {
    const set = childNamed(configSection(cib, "crm_config"), "cluster_property_set", RECORD_SET);
    const pair = childNamed(set, "nvpair", id);
    if (pair === undefined) return undefined;
    if (!parsed.has(pair)) {
      const value = tryParseJson(pair.attributes["value"] ?? "");
      parsed.set(pair, validator.Check(value) ? value : undefined);
    }
    return parsed.get(pair);
  };
}
