// Records the files that a running service had before a change, until the service has run with the new ones. If it
// fails with them instead, the coordinator takes the change back (services/controller/planning/file-changes.ts).
//
// The record is part of the change itself, so it outlasts the command, the coordinator and a power cut.

import * as Type from "typebox";
import { Check } from "typebox/schema";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { memoize } from "../../kernel/objects.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten } from "../cib/moment.ts";
import { agentOf, readParameters } from "../cib/resources.ts";
import { changedFiles } from "../files/configured.ts";
import { isFileParameter } from "../files/parameters.ts";
import { tryParseJson } from "../values/text.ts";
import { primitivesById } from "./preflight.ts";
import { clusterRecordEdit, FORMER_FILES, type SafetyRecord, safetyRecords } from "./safety-state.ts";

const formerSchema = Type.Object({
  /** The former value of each parameter that has changed. Null if it was added. */
  parameters: Type.Record(Type.String(), Type.Union([Type.String(), Type.Null()])),
  /** The ids of the nodes that the service had failed on already. A failure there says nothing about the files. */
  excused: Type.Array(Type.String()),
});
export type FormerFiles = Type.Static<typeof formerSchema>;

/** The state of a primitive when its files change. */
export interface Standing {
  readonly isRunning: boolean;
  readonly excused: string[];
}

const byResource = memoize((records: readonly SafetyRecord[]): ReadonlyMap<string, FormerFiles> => {
  const found = new Map<string, FormerFiles>();
  for (const { name, pair } of records.filter(({ kind }) => kind === FORMER_FILES)) {
    const value = tryParseJson(pair.attributes["value"] ?? "");
    if (Check(formerSchema, value)) found.set(name.slice(FORMER_FILES.name.length), value);
  }
  return found;
});

/** By the id of the primitive. */
export function formerFiles(cib: Element): ReadonlyMap<string, FormerFiles> {
  return byResource(safetyRecords(cib));
}

/** Undefined removes the record. */
export function formerFilesEdit(cib: Element, id: string, former: FormerFiles | undefined): CibEdit {
  return clusterRecordEdit(cib, FORMER_FILES.name + id, former && JSON.stringify(former));
}

function withEdits(cib: Element, edits: readonly CibEdit[]): Element {
  const edited = applyEdits(cib, edits);
  return edited.ok ? edited.cib : cib;
}

export function withoutFormerFiles(cib: Element): Element {
  const edits = [...formerFiles(cib).keys()].map((id) => formerFilesEdit(cib, id, undefined));
  return edits.length === 0 ? cib : withEdits(cib, edits);
}

function setupOf(cib: Element, id: string) {
  const configuration = configurationAt(cib, lastWritten(cib));
  const resource = primitivesById(configuration).get(id);
  return resource && { agent: agentOf(resource), parameters: readParameters(resource, configuration.input) };
}

/**
 * What is to be restored after this change. That is nothing if the agent or another parameter changes too, because a
 * failure could be due to either.
 */
function formerParameters(previous: Element, next: Element, id: string): FormerFiles["parameters"] {
  const [before, after] = [setupOf(previous, id), setupOf(next, id)];
  if (before === undefined || before.agent !== after?.agent) return {};

  const names = [...new Set([...before.parameters.keys(), ...after.parameters.keys()])];
  const changed = names.filter((name) => before.parameters.get(name) !== after.parameters.get(name));
  if (!changed.every(isFileParameter)) return {};

  // The values before an earlier, unconfirmed change are the last ones that are known to work.
  const former = {
    ...Object.fromEntries(changed.map((name) => [name, before.parameters.get(name) ?? null])),
    ...formerFiles(previous).get(id)?.parameters,
  };
  const differing = Object.entries(former).filter(([name, value]) => value !== (after.parameters.get(name) ?? null));
  return Object.fromEntries(differing);
}

/** Completes a change: records the former files of the running services whose files it sets. */
export function withFormerFiles(previous: Element, next: Element, standingOf: (id: string) => Standing): Element {
  const recorded = formerFiles(previous);
  const ids = new Set([...changedFiles(previous, next).map(({ resource }) => resource), ...recorded.keys()]);

  const edits = [...ids].flatMap((id) => {
    const earlier = recorded.get(id);
    const { isRunning, excused } = earlier === undefined ? standingOf(id) : { ...earlier, isRunning: true };
    const parameters = isRunning ? formerParameters(previous, next, id) : {};
    const former = Object.keys(parameters).length === 0 ? undefined : { parameters, excused };
    return JSON.stringify(former) === JSON.stringify(earlier) ? [] : formerFilesEdit(next, id, former);
  });
  return edits.length === 0 ? next : withEdits(next, edits);
}
