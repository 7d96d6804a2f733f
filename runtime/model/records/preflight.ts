// The results of a node's preflight checks ("could this resource start here?"), its surveys of data and files
// (preflight/survey.ts), and the services that it has found running although they should be stopped ("stray copies").
// All are stored in one transient node attribute.
//
// A result is filed under a fingerprint of the resource's id, agent and parameters. So it stops applying when that
// definition changes, without any write.
//
// The attribute causes no transition or attribute alert. After a change of a secret alone, the old result stands until
// the next check ends.

import type { Element } from "../../kernel/cib/element.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { groupBy, isRecord } from "../../kernel/objects.ts";
import { cachedPerConfiguration, configurationAt } from "../cib/configuration.ts";
import { impliedPrimitives } from "../cib/implicit-resources.ts";
import type { Moment } from "../cib/moment.ts";
import { parametersByNode } from "../cib/node-attributes.ts";
import {
  agentOf,
  baseId,
  type ConfiguredResource,
  primitivesOf,
  readParameters,
  readResources,
} from "../cib/resources.ts";
import { findNodeState, transientPair } from "../cib/status-section.ts";
import { redactPasswordsInValue } from "../embedded-passwords.ts";
import { oneLine } from "../one-line.ts";
import type { KnownTraits } from "../plugins/schema.ts";
import { traitsOf } from "../plugins/traits.ts";
import { isCommandLine } from "../values/command-lines.ts";
import { isSecretName } from "../values/secret-name.ts";
import { compareText, tryParseJson } from "../values/text.ts";
import type { Survey } from "./preflight/survey.ts";

export const PREFLIGHT_ATTRIBUTE = "systole-preflight";

/** `reason` is one line that names neither the resource nor the node, such as "/usr/sbin/nginx does not exist." */
export type Preflight = {
  /** The resource's own files that a person has changed on the node. */
  readonly editedFiles?: readonly string[];
} & (
  | {
      readonly state: "ready";
      /** The resource runs, but would not start again for this reason. */
      readonly reason?: string;
    }
  | {
      readonly state: "not-ready" | "unknown";
      readonly reason: string;
      /** The start would fail without further harm: its error bans no other node, and the stop after it succeeds. */
      readonly isContained?: true;
      /** It is unknown by design: nothing doubtful was found, and only a start can tell more. */
      readonly needsStart?: true;
    }
);

/** A primitive as one node would start it. */
export interface Definition {
  readonly resource: ConfiguredResource;
  readonly parameters: ReadonlyMap<string, string>;
  readonly traits: KnownTraits;
}

/** An instance that runs on the node, although the cluster has it stopped there. */
export interface Stray {
  readonly instance: string;
  /** The call id of the instance's last operation on the node before the check. */
  readonly callId: number;
  /** What the agent has found, in one line. */
  readonly reason?: string;
}

export const SIGHTED_STATES = ["stopped", "running", "promoted"] as const;
export type SightedState = (typeof SIGHTED_STATES)[number];

/** What a node has found of an instance in a maintenance (preflight/sightings.ts). */
export interface Sighting extends Pick<Stray, "instance" | "callId"> {
  readonly state: SightedState;
  /** It was found after another node had reported a copy that must not run beside it. */
  readonly hasRival: boolean;
}

interface NodeResults {
  readonly strays: readonly Stray[];
  readonly sightings: readonly Sighting[];
  /** The parameters whose values the fingerprints leave out. */
  readonly secretNames: ReadonlySet<string>;
  readonly byFingerprint: ReadonlyMap<string, Preflight>;
  /** The surveys by fingerprint, not validated. The survey under `OTHERS` stands in for those that did not fit. */
  readonly surveys: Readonly<Record<string, unknown>> | undefined;
}

const NO_RESULTS: Preflight = {
  state: "unknown",
  reason: "The node reports no preflight checks: it is offline, or has just started.",
};
const NOT_CHECKED: Preflight = { state: "unknown", reason: "The node has not checked its current definition." };

const MAX_REASON_CHARACTERS = 400;
/**
 * The room for all reasons together. With the fingerprints of as many resources as a CIB may have, the value stays
 * within the limit of an attribute.
 */
const REASONS_CHARACTERS = 48 * 1024;
/** What a reason takes besides its text. */
const GROUP_CHARACTERS = JSON.stringify({ state: "not-ready", reason: "", isContained: true, resources: "" }).length;
const OMITTED_REASON = "The reason is left out, because too many resources have one.";
/** Further stray copies are reported once these have ended. */
const MAX_STRAYS = 32;
const MAX_SIGHTINGS = 256;
const OTHERS = "*";
const OMITTED_SURVEY: Survey = { data: [], failure: "Too many resources have data paths." };

/** All primitives by id, in document order. The containers and addresses of bundles are among them. */
export const primitivesById = cachedPerConfiguration((configuration): ReadonlyMap<string, ConfiguredResource> => {
  const tops = readResources(configuration);
  const primitives = tops.flatMap((top) => [...impliedPrimitives(configuration, top), ...primitivesOf(top)]);
  return new Map(primitives.map((primitive) => [primitive.id, primitive]));
});

export function definitionOn(cib: Element, resource: ConfiguredResource, node: string, moment: Moment): Definition {
  const onNode = parametersByNode(cib, moment, resource)?.get(node);
  const parameters = onNode ?? readParameters(resource, configurationAt(cib, moment).input);
  return { resource, parameters, traits: traitsOf(agentOf(resource), cib) };
}

/**
 * A short hash of a definition. Secret values are left out: they could be guessed from the hash, and a redacted CIB
 * must give the same result.
 */
function fingerprintOf({ resource, parameters }: Definition, secretNames: ReadonlySet<string>): string {
  const values = [...parameters]
    .sort(([a], [b]) => compareText(a, b))
    .map(([name, value]) => [name, secretNames.has(name) || isSecretName(name) ? "" : redactPasswordsInValue(value)]);
  const text = JSON.stringify([resource.id, agentOf(resource), values]);

  // Two polynomial hashes, modulo primes so small that every product is exact.
  let low = 0;
  let high = 0;
  for (let at = 0; at < text.length; at += 1) {
    low = (low * 65_599 + text.charCodeAt(at)) % 9_999_991;
    high = (high * 92_821 + text.charCodeAt(at)) % 9_999_973;
  }
  return (high * 10_000_000 + low).toString(36);
}

/**
 * The value of the attribute. Equal results give an equal text. The value has a size limit, which is spent in this
 * order: stray copies, sightings, reasons, surveys. Resources with the same result share one entry. `secretNames`: the
 * parameters that agents declare secret. Command lines are left out of the fingerprints like these.
 */
export function preflightText(
  results: readonly (readonly [Definition, Preflight, (Survey | undefined)?])[],
  secretNames: ReadonlySet<string>,
  allStrays: readonly Stray[] = [],
  allSightings: readonly Sighting[] = [],
): string {
  const sightings = allSightings.toSorted((a, b) => Number(b.hasRival) - Number(a.hasRival)).slice(0, MAX_SIGHTINGS);
  const strays = allStrays
    .slice(0, MAX_STRAYS)
    .map(({ reason, ...stray }) =>
      reason === undefined ? stray : { ...stray, reason: redactPasswordsInValue(reason) },
    );

  const reasons = new Set<string>();
  let room = REASONS_CHARACTERS - JSON.stringify([strays, sightings]).length;
  const fitted = (whole: string): string => {
    const reason = redactPasswordsInValue(oneLine(whole, MAX_REASON_CHARACTERS));
    if (!reasons.has(reason)) room -= JSON.stringify(reason).length + GROUP_CHARACTERS;
    if (room >= 0) reasons.add(reason);
    return reasons.has(reason) ? reason : OMITTED_REASON;
  };

  const omitted = new Set(secretNames);
  for (const [{ parameters }] of results)
    for (const [name, value] of parameters) if (isCommandLine(name, value)) omitted.add(name);

  const entries = results.map(([definition, result, survey]) => ({
    survey,
    result: result.reason === undefined ? result : { ...result, reason: fitted(result.reason) },
    fingerprint: fingerprintOf(definition, omitted),
  }));
  const groups = [...groupBy(entries, ({ result }) => JSON.stringify(result)).values()].map((group) => ({
    ...group[0]?.result,
    resources: group.map(({ fingerprint }) => fingerprint).join(" "),
  }));
  const record = {
    omitted: [...omitted].sort(compareText),
    results: groups,
    ...(strays.length > 0 && { strays }),
    ...(sightings.length > 0 && { sightings }),
  };

  const size = JSON.stringify({ ...record, surveys: { [OTHERS]: OMITTED_SURVEY } }).length;
  const surveys = fittedSurveys(entries, CIB_LIMITS.attributeCharacters - size);
  return JSON.stringify({ ...record, ...(Object.keys(surveys).length > 0 && { surveys }) });
}

/**
 * The surveys that fit into `characters`. The data locations of all resources go first, then the file lists. A resource
 * whose files do not fit is not compared.
 */
function fittedSurveys(entries: readonly { fingerprint: string; survey: Survey | undefined }[], characters: number) {
  const surveys: Record<string, Survey> = {};
  let room = characters;
  const add = (fingerprint: string, survey: Survey): boolean => {
    const size = JSON.stringify([fingerprint, survey]).length;
    if (size > room) return false;

    room -= size;
    surveys[fingerprint] = survey;
    return true;
  };

  for (const { fingerprint, survey = { data: [] } } of entries) {
    const { files: _files, ...rest } = survey;
    const hasData = (rest.data[0] ?? rest.failure ?? rest.mountPoint) !== undefined;
    if (hasData && !add(fingerprint, rest)) surveys[OTHERS] = OMITTED_SURVEY;
  }
  for (const { fingerprint, survey } of entries) if (survey?.files !== undefined) add(fingerprint, survey);
  return surveys;
}

/** Anyone can set an attribute, so malformed members are dropped. */
function parseResults(text: string | undefined): NodeResults | undefined {
  const parsed = text === undefined ? undefined : tryParseJson(text);
  if (!isRecord(parsed) || !Array.isArray(parsed["results"]) || !Array.isArray(parsed["omitted"])) return undefined;

  const byFingerprint = new Map<string, Preflight>();
  for (const { state, reason, isContained, needsStart, editedFiles, resources } of parsed["results"].filter(isRecord)) {
    const isProblem = (state === "ready" || state === "not-ready" || state === "unknown") && typeof reason === "string";
    if (typeof resources !== "string" || !(isProblem || state === "ready")) continue;
    const result: Preflight = isProblem
      ? {
          state,
          reason: oneLine(reason),
          ...(isContained === true && { isContained }),
          ...(needsStart === true && { needsStart }),
        }
      : { state: "ready" };
    const whole = Array.isArray(editedFiles)
      ? { ...result, editedFiles: editedFiles.map((path) => oneLine(String(path))) }
      : result;
    for (const fingerprint of resources.split(" ")) byFingerprint.set(fingerprint, whole);
  }
  const surveys = isRecord(parsed["surveys"]) ? parsed["surveys"] : undefined;
  const strays = Array.isArray(parsed["strays"]) ? parsed["strays"].slice(0, MAX_STRAYS).flatMap(parseStray) : [];
  const sightings = Array.isArray(parsed["sightings"]) ? parsed["sightings"].flatMap(parseSighting) : [];
  return { secretNames: new Set(parsed["omitted"].map(String)), byFingerprint, surveys, strays, sightings };
}

function parseSighting(value: unknown): Sighting[] {
  const { state: written, hasRival } = isRecord(value) ? value : {};
  const state = SIGHTED_STATES.find((known) => known === written);
  if (state === undefined) return [];
  return parseStray(value).map(({ instance, callId }) => ({ instance, callId, state, hasRival: hasRival === true }));
}

function parseStray(value: unknown): Stray[] {
  const { instance, callId, reason } = isRecord(value) ? value : {};
  if (typeof instance !== "string" || typeof callId !== "number") return [];
  return [{ instance, callId, ...(typeof reason === "string" && { reason: oneLine(reason, MAX_REASON_CHARACTERS) }) }];
}

const resultsOfPair = new WeakMap<Element, NodeResults | undefined>();

function resultsOf(cib: Element, node: string): NodeResults | undefined {
  return resultsIn(findNodeState(cib, node));
}

function resultsIn(nodeState: Element | undefined): NodeResults | undefined {
  const pair = transientPair(nodeState, PREFLIGHT_ATTRIBUTE);
  if (pair === undefined) return undefined;

  if (!resultsOfPair.has(pair)) resultsOfPair.set(pair, parseResults(pair.attributes["value"]));
  return resultsOfPair.get(pair);
}

/**
 * Whether a primitive (or a clone instance of one) could start on the node of that name. It is ready where it runs. It
 * is unknown where the node has not checked its current definition: for a moment after a change, and on a node from
 * which it is banned. Fence devices have no preflight.
 */
export function preflightOf(cib: Element, resource: string, node: string, moment: Moment): Preflight {
  const results = resultsOf(cib, node);
  if (results === undefined) return NO_RESULTS;

  const primitive = primitivesById(configurationAt(cib, moment)).get(baseId(resource));
  const fingerprint = primitive && fingerprintOf(definitionOn(cib, primitive, node, moment), results.secretNames);
  return results.byFingerprint.get(fingerprint ?? "") ?? NOT_CHECKED;
}

/** Identifies the definition of a primitive on a node, without its secrets. Undefined if the node reports nothing. */
export function fingerprintOn(cib: Element, resource: ConfiguredResource, node: string, moment: Moment) {
  const results = resultsOf(cib, node);
  return results && fingerprintOf(definitionOn(cib, resource, node, moment), results.secretNames);
}

/** Whether any start or restart would fail on the node. It is much cheaper than asking for each resource. */
export function hasNotReady(cib: Element, node: string): boolean {
  return hasNotReadyIn(findNodeState(cib, node));
}

export function hasNotReadyIn(nodeState: Element | undefined): boolean {
  return [...(resultsIn(nodeState)?.byFingerprint.values() ?? [])].some(
    ({ state, reason }) => state !== "unknown" && reason !== undefined,
  );
}

/** The stray copies as the node has recorded them. `straysIn` tells which of them still count. */
export function recordedStrays(nodeState: Element | undefined): readonly Stray[] {
  return resultsIn(nodeState)?.strays ?? [];
}

export function recordedSightings(nodeState: Element | undefined): readonly Sighting[] {
  return resultsIn(nodeState)?.sightings ?? [];
}

export function hasSurveys(cib: Element, node: string): boolean {
  return resultsOf(cib, node)?.surveys !== undefined;
}

/** False for the two placeholders that `preflightOf` returns if the node has reported no result. */
export function isChecked(result: Preflight): boolean {
  return result !== NO_RESULTS && result !== NOT_CHECKED;
}

/**
 * A resource's survey on a node, not validated. Undefined if the resource has no data, or the node has not surveyed its
 * current definition.
 */
export function recordedSurvey(cib: Element, resource: ConfiguredResource, node: string, moment: Moment): unknown {
  const results = resultsOf(cib, node);
  if (results?.surveys === undefined) return undefined;

  const { surveys, secretNames } = results;
  return surveys[fingerprintOf(definitionOn(cib, resource, node, moment), secretNames)] ?? surveys[OTHERS];
}
