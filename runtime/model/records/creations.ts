// Records when each resource got its id. Nodes keep output and events by id, and ids are reused. The time tells a
// resource from a former one with the same id, even on a node that was offline during the change.
//
// The record consists of cluster properties. Each has a time in its name, and lists the ids that were given then. A
// resource that an earlier release has created is in none of them.

import { applyEdits } from "../../kernel/cib/edits.ts";
import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { flatMap, memoize } from "../../kernel/objects.ts";
import { idOf, subtree } from "../cib/elements.ts";
import { recordedIds } from "../cib/implicit-resources.ts";
import { baseId, isResource } from "../cib/resources.ts";
import { configSection, propertyPath, RECORD_SET } from "../cib/sections.ts";
import { CREATION, type SafetyRecord, safetyRecords } from "./safety-state.ts";

/** So many of the longest ids fit into one value. */
const IDS_PER_PROPERTY = 1000;

const idsIn = ({ pair }: SafetyRecord): string[] => pair.attributes["value"]?.split(" ") ?? [];

export function creationRecords(cib: Element): SafetyRecord[] {
  return safetyRecords(cib).filter(({ kind }) => kind === CREATION);
}

const timesIn = memoize((records: readonly SafetyRecord[]) => {
  const times = new Map<string, number>();
  for (const record of records) {
    const epochMs = record.kind === CREATION ? Number.parseInt(record.name.slice(CREATION.name.length), 10) : 0;
    if (epochMs > 0) for (const id of idsIn(record)) times.set(id, epochMs);
  }
  return times;
});

/** When a primitive, an instance of it or a part of a bundle got its id, by the coordinator's clock. */
export function createdEpochMs(cib: Element, instance: string): number | undefined {
  return timesIn(safetyRecords(cib)).get(baseId(instance));
}

interface Definition {
  readonly agent: string;
  /** The agent with its parameters. The ids of sets and pairs do not count, because each tool makes up its own. */
  readonly whole: string;
}

function definitionOf(primitive: Element | undefined): Definition {
  const { class: agentClass, provider, type, template } = primitive?.attributes ?? {};
  const agent = JSON.stringify([agentClass, provider, type, template]);
  const parts = flatMap(childrenNamed(primitive, "instance_attributes"), subtree);
  const values = parts.flatMap(({ name, attributes }) =>
    name === "nvpair" ? `${attributes["name"]}=${attributes["value"]}` : [],
  );
  return { agent, whole: JSON.stringify([agent, values.sort()]) };
}

const definitionsOf = memoize((resource: Element): (readonly [string, Definition])[] => {
  const primitives = new Map(subtree(resource).flatMap((one) => (one.name === "primitive" ? [[idOf(one), one]] : [])));
  return recordedIds(resource).map((id) => [id, definitionOf(primitives.get(id))]);
});

const definitionsIn = memoize(
  (resources: Element) => new Map(flatMap(resources.children.filter(isResource), definitionsOf)),
);

/**
 * The ids that stand for another resource than before. That is a new id, one with another agent, and one that has taken
 * over the definition which another id has given up, as in a swap. Any other change of parameters is an update.
 */
function newIds(before: ReadonlyMap<string, Definition>, after: ReadonlyMap<string, Definition>): Set<string> {
  const givenUp = new Set<string>();
  for (const [id, { whole }] of before) if (after.get(id)?.whole !== whole) givenUp.add(whole);

  const ids = new Set<string>();
  for (const [id, { agent, whole }] of after) {
    const former = before.get(id);
    if (former?.agent !== agent || (former.whole !== whole && givenUp.has(whole))) ids.add(id);
  }
  return ids;
}

/** Completes a change: records the resources that it creates, and drops those that it deletes. */
export function withCreations(previous: Element, next: Element, epochMs: number): Element {
  const [old, wanted] = [previous, next].map((cib) => configSection(cib, "resources"));
  if (old === wanted) return next;

  const [before = new Map(), after = new Map()] = [old, wanted].map((section) => section && definitionsIn(section));
  const created = newIds(before, after);
  const isDeleted = (id: string): boolean => before.has(id) && !after.has(id);
  const records = creationRecords(next);
  const edits = records.flatMap((record): CibEdit[] => {
    const { name, path } = record;
    const ids = idsIn(record);
    const rest = ids.filter((id) => !isDeleted(id) && !created.has(id));
    if (rest.length === ids.length) return [];
    return [
      rest.length === 0 ? { edit: "delete", path } : { edit: "set", path, attributes: { name, value: rest.join(" ") } },
    ];
  });

  // Several changes may fall into one millisecond, so each name ends with a free number.
  const taken = new Set(records.map(({ name }) => name));
  const added = [...created];
  for (let number = 0; added.length > 0; number += 1) {
    const name = `${CREATION.name}${Math.floor(epochMs)}-${number}`;
    if (taken.has(name)) continue;
    const value = added.splice(0, IDS_PER_PROPERTY).join(" ");
    edits.push({ edit: "set", path: propertyPath(RECORD_SET, name), attributes: { name, value } });
  }

  // The record never prevents a change.
  const edited = applyEdits(next, edits);
  return edited.ok ? edited.cib : next;
}
