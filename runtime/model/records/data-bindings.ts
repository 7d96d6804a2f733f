// Data bindings: the records that keep a service off the nodes which lack its data. Each names the node where the
// service last ran. It is a cluster property, because a fence erases that node's history and surveys, and a blackout
// those of all nodes.
//
// The coordinator maintains the records by preflight/binding-rule.ts, and the scheduler obeys them. See
// docs/reference/service-path-rules.md.

import * as Type from "typebox";
import { Check } from "typebox/schema";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { memoize } from "../../kernel/objects.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten, type Moment } from "../cib/moment.ts";
import { agentOf, baseId, type ConfiguredResource, readParameters } from "../cib/resources.ts";
import { configSection } from "../cib/sections.ts";
import { commandLine } from "../command-line.ts";
import { allNodes } from "../edits/plan.ts";
import { checksumOf } from "../values/checksum.ts";
import { tryParseJson } from "../values/text.ts";
import { configuredServices } from "./never-run.ts";
import { isDeclaredLocal, LocalData, pathList, withDeclaration } from "./preflight/local-data.ts";
import { locationSchema } from "./preflight/survey.ts";
import { hasMovingData } from "./preflight/targets.ts";
import { primitivesById } from "./preflight.ts";
import { clusterRecordEdit, safetyRecords } from "./safety-state.ts";

/** Followed by the id of a primitive, or of an instance of a unique clone. */
export const BINDING_PREFIX = "systole-data-";

const names = Type.Immutable(Type.Array(Type.String()));

const bindingSchema = Type.Object({
  /** Where the service last ran. */
  node: Type.String(),
  /** Its data as that node last listed it. Absent until it has. */
  data: Type.Optional(Type.Immutable(Type.Array(locationSchema))),
  /** The nodes that lack the data. `node` is among them once its machine was removed or replaced. */
  lacking: names,
  /** Those of `lacking` whose own storage is shared, but is not where `node` has the data. */
  differing: names,
  /** The data paths that they lack. */
  paths: Type.Immutable(Type.Array(Type.Object({ path: Type.String(), realPath: Type.Optional(Type.String()) }))),
  /** A move with --accept-loss, which counts while its constraint does. Without `to`, any node may take the service. */
  accepted: Type.Optional(Type.Object({ constraint: Type.String(), to: Type.Optional(Type.String()) })),
  /** The resource was deleted. The record applies again to one with this id and this `dataChecksum`. */
  deleted: Type.Optional(Type.Number()),
});
export type DataBinding = Type.Static<typeof bindingSchema>;

const parsed = memoize(({ attributes: { value = "" } }: Element): DataBinding[] => {
  const binding = tryParseJson(value);
  return Check(bindingSchema, binding) ? [binding] : [];
});

const byId = memoize((records: ReturnType<typeof safetyRecords>): ReadonlyMap<string, DataBinding> => {
  const own = records.filter(({ kind }) => kind.name === BINDING_PREFIX);
  return new Map(
    own.flatMap(({ name, pair }) => parsed(pair).map((one) => [name.slice(BINDING_PREFIX.length), one] as const)),
  );
});

/** All records by id, including those that keep the service off no node. */
export function recordedBindings(cib: Element): ReadonlyMap<string, DataBinding> {
  return byId(safetyRecords(cib));
}

/** Writes a record, or (undefined) removes it. */
export function bindingEdit(cib: Element, id: string, binding: DataBinding | undefined): CibEdit {
  const pairId = id === baseId(id) ? `${BINDING_PREFIX}of-${id}` : `${BINDING_PREFIX}copy-${id.replace(":", "-")}`;
  return clusterRecordEdit(cib, BINDING_PREFIX + id, binding && JSON.stringify(binding), pairId);
}

export function withoutBindings(cib: Element): Element {
  const edited = applyEdits(
    cib,
    [...recordedBindings(cib).keys()].map((id) => bindingEdit(cib, id, undefined)),
  );
  return edited.ok ? edited.cib : cib;
}

export interface BoundService extends DataBinding {
  readonly id: string;
  readonly resource: ConfiguredResource;
}

/**
 * The services that some node may not start, by id. It applies `local-paths` and `stateless` itself, so that the
 * preview of such a change is right before the coordinator has ended the record.
 */
export function boundServices(cib: Element, moment: Moment): Map<string, BoundService> {
  const bound = new Map<string, BoundService>();
  for (const [id, binding] of recordedBindings(cib)) {
    if (binding.lacking.length === 0 || binding.deleted !== undefined) continue;
    const resource = primitivesById(configurationAt(cib, moment)).get(baseId(id));
    if (resource === undefined || !hasMovingData(resource, cib)) continue;

    const paths = binding.paths.filter((path) => !isDeclaredLocal(resource, path));
    if (paths.length > 0) bound.set(id, { ...binding, paths, id, resource });
  }
  return bound;
}

/** The services whose data is on this node, and on no other that may run them. */
export function boundOnlyTo(cib: Element, moment: Moment, node: string): BoundService[] {
  const data = new LocalData(cib, moment);
  const others = allNodes(cib).filter(({ name }) => name !== node);
  return [...boundServices(cib, moment).values()].filter(({ resource, lacking, node: home }) => {
    const candidates = home === node ? others.filter(({ name }) => data.mayRun(resource, name)) : [];
    return candidates.length > 0 && candidates.every(({ name }) => lacking.includes(name));
  });
}

/** Completes "web …", for a service that is kept off some node. */
export function bindingText({ node, lacking, paths }: BoundService): string {
  const place = lacking.includes(node) ? `the machine that was ${node}` : node;
  return `stays with its data on ${place} (${pathList(paths)})`;
}

/** The ways to end a binding, the harmless one first. `to`: the node that is to take the service. */
export function releaseText({ resource, paths }: BoundService, to = "NODE", moved = resource.id): string {
  const declare = withDeclaration(resource, paths, "If the data need not move").text;
  const move = commandLine("resource", "move", moved, to, "--accept-loss");
  return `To run it elsewhere, put the data on shared or replicated storage. ${declare}. To go on without the data: ${move}`;
}

/** Tells resources apart by their agent and the parameters that name paths. Any other may be a secret. */
function dataChecksum(cib: Element, id: string): number | undefined {
  const configuration = configurationAt(cib, lastWritten(cib));
  const resource = primitivesById(configuration).get(baseId(id));
  if (resource === undefined) return undefined;

  const paths = [...readParameters(resource, configuration.input)].filter(([, value]) => /(^|[\s,:=])\//.test(value));
  const plain = paths.map(([name, value]) => [name, value.replace(/\b\/+(?=$|[\s,:])/g, "")]);
  return checksumOf(JSON.stringify([agentOf(resource), plain.sort()]));
}

/** Moves the records of the primitive `from` to `to`. */
export function movedBindingEdits(cib: Element, from: string, to: string): CibEdit[] {
  return [...recordedBindings(cib)]
    .filter(([id]) => baseId(id) === from)
    .flatMap(([id, one]) => [bindingEdit(cib, id, undefined), bindingEdit(cib, to + id.slice(from.length), one)]);
}

/**
 * Completes a change that adds or deletes resources. A record follows a resource that has only changed its id. That of
 * a deleted resource rests, so that an undo brings it back, and ends when an unrelated resource takes the id.
 */
export function withBindingsFollowing(previous: Element, next: Element): Element {
  const bindings = recordedBindings(next);
  if (bindings.size === 0 || configSection(previous, "resources") === configSection(next, "resources")) return next;

  const [before, after] = [configuredServices(previous), configuredServices(next)];
  const added = new Map([...after].filter(([id]) => !before.has(id)).map(([id, { setup }]) => [setup.text, id]));
  const ended: CibEdit[] = [];
  const moved: CibEdit[] = [];

  for (const [id, { deleted, ...binding }] of bindings) {
    const base = baseId(id);
    const former = before.get(base);
    if (after.has(base) && deleted !== undefined)
      ended.push(bindingEdit(next, id, deleted === dataChecksum(next, id) ? binding : undefined));
    if (after.has(base) || former === undefined) continue;

    const twin = added.get(former.setup.text);
    const checksum = twin === undefined && binding.lacking.length > 0 ? dataChecksum(previous, id) : undefined;
    ended.push(bindingEdit(next, id, checksum === undefined ? undefined : { ...binding, deleted: checksum }));
    if (twin !== undefined) moved.push(bindingEdit(next, twin + id.slice(base.length), binding));
  }

  const edited = applyEdits(next, [...ended, ...moved]);
  return edited.ok ? edited.cib : next;
}
