// Detects configuration changes by comparing the digests in the history with those of the definitions.

import { type Element, withAttributes } from "../../../kernel/cib/element.ts";
import { configuredNodes } from "../../../model/cib/sections.ts";
import { REDACTED } from "../../../model/embedded-passwords.ts";
import { appliesAtStart } from "../../../model/files/parameters.ts";
import { digestText, filterForDigest, metaName } from "../../../model/history/digest-text.ts";
import { parameterRecord, spellingsOf, synonymsOf } from "../../../model/records/renamed-parameters.ts";
import type { Definitions, NodeValues, Primitive, Values } from "./definitions.ts";
import { findOperation, operationOf } from "./operations.ts";
import { parametersOf, usesHostAddress, withOperationParameters } from "./parameters.ts";

/**
 * What a difference between a history entry and the configuration calls for. "unknown": the entry has no digest. A
 * running resource is then restarted, as its parameters cannot be trusted.
 */
export type ChangeEffect = "none" | "reload" | "restart" | "unknown";

const TIMEOUT = metaName("timeout");
/** Assumed to be secret where the history does not say. */
const USUAL_SECRETS = "passwd password user";

/** What the digests of an operation cover. */
interface Call {
  readonly primitive: Primitive;
  readonly parameters: Values;
  /** Only for a recurring operation. */
  readonly timeoutMs: number | undefined;
}

/**
 * Compares a history entry with the present definition of its operation. For a recurring operation, any result but
 * "none" means that it must be rescheduled.
 */
export function changeOf(
  definitions: Definitions,
  primitive: Primitive,
  node: NodeValues,
  entry: Element,
): ChangeEffect {
  const { operation: name = "", interval } = entry.attributes;
  const intervalMs = Math.max(0, Number(interval) || 0);
  const timeoutMs = intervalMs === 0 ? undefined : operationOf(definitions, primitive, name, intervalMs).timeoutMs;

  const compareAs = (operationName: string, hostName: string, overrides?: Values): ChangeEffect => {
    const operation = findOperation(primitive.operations, operationName, intervalMs);
    const configured = parametersOf(definitions, primitive, node, hostName);
    const common = overrides === undefined ? configured : new Map([...configured, ...overrides]);
    const parameters = withOperationParameters(definitions, common, operation, node);
    const change = compareAllSpellings(definitions, { primitive, parameters, timeoutMs }, entry);
    // A reload would not receive the operation's own parameters.
    return change === "reload" && parameters !== common ? "restart" : change;
  };

  const change = compareAs(name, node.name);
  if (change === "none") return change;

  // A probe may report the parameters with which the service was started.
  if (intervalMs === 0 && compareAs("start", node.name) === "none") return "none";

  // A container need not restart when the number of replicas changes. Its monitor is rescheduled instead, which tells
  // the node of the change (`resizedOptions` in container.ts).
  for (const overrides of intervalMs === 0 ? (primitive.tolerated?.() ?? []) : [])
    if (compareAs(name, node.name, overrides) === "none") return "none";

  // The address of a bundle's connection is the node of its container, so any node's name is accepted. If the container
  // moves, the connection restarts in any case.
  const hosts = usesHostAddress(primitive) ? nodeNames(definitions) : [];
  return hosts.some((host) => compareAs(name, host) === "none") ? "none" : change;
}

/** The distinct digests that a probe and a start would have. */
export function startDigests(definitions: Definitions, primitive: Primitive, node: NodeValues): string[] {
  return [...new Set(firstCalls(definitions, primitive, node).map((call) => callDigest(definitions, call, undefined)))];
}

/**
 * The digests that the entry of a one-time operation would have if the service had been started as it is defined now.
 */
export function currentDigests(
  definitions: Definitions,
  primitive: Primitive,
  node: NodeValues,
  { attributes }: Element,
): Record<string, string> {
  const [, start] = firstCalls(definitions, primitive, node);
  const { "op-force-restart": restartNames, "op-secure-params": secretNames } = attributes;

  const digests: Record<string, string> = { "op-digest": callDigest(definitions, start, undefined) };
  if (restartNames !== undefined) digests["op-restart-digest"] = callDigest(definitions, start, restartNames);
  if (secretNames !== undefined)
    digests["op-secure-digest"] = digestOf(definitions, digestedValues(start), (name) => !isListed(secretNames, name));
  return digests;
}

function firstCalls(definitions: Definitions, primitive: Primitive, node: NodeValues): [probe: Call, start: Call] {
  const probe = { primitive, parameters: parametersOf(definitions, primitive, node), timeoutMs: undefined };
  const start = findOperation(primitive.operations, "start", 0);
  return [probe, { ...probe, parameters: withOperationParameters(definitions, probe.parameters, start, node) }];
}

/** A plugin's parameter means the same under each of its names, so the entry may have been made with any of them. */
function compareAllSpellings(definitions: Definitions, call: Call, entry: Element): ChangeEffect {
  const change = compare(definitions, call, entry);
  const { provider, type } = call.primitive.agent;
  if (change === "none" || provider !== "systole") return change;
  const { renames, added } = parameterRecord(definitions.cib, type);
  if (renames.size === 0 && added.length === 0) return change;

  // The version that made the entry may not have known all names.
  const listed = entry.attributes["op-force-restart"]
    ?.split(" ")
    .concat(added)
    .flatMap((name) => synonymsOf(name, renames));
  const widened = withAttributes(entry, { "op-force-restart": listed?.join(" ") });

  const changes = spellingsOf(call.parameters, renames).map((parameters) =>
    compare(definitions, { ...call, parameters }, widened),
  );
  return (["none", "reload", "unknown"] as const).find((mildest) => changes.includes(mildest)) ?? "restart";
}

/**
 * An entry has up to three digests: of all parameters, of those whose change needs a restart instead of a reload, and
 * of those that are not secret.
 */
function compare(definitions: Definitions, call: Call, { attributes }: Element): ChangeEffect {
  const { "op-digest": whole, "op-restart-digest": restart, "op-secure-digest": secure } = attributes;
  const { "op-force-restart": restartNames, "op-secure-params": secretNames } = attributes;

  // In a redacted CIB, only the secure digest can tell of a change.
  const isRedacted = whole === REDACTED;
  if (isRedacted && secure === undefined) return "none";

  const isRestartSame = restart === undefined || restart === callDigest(definitions, call, restartNames);
  if (isRestartSame && whole === callDigest(definitions, call, undefined)) return "none";

  if ((isRedacted || definitions.options.secretsRemoved === true) && secure !== undefined) {
    const values = digestedValues(call);
    if (secure === secureDigest(definitions, call.primitive, values, secretNames)) return "none";
    if (secure === digestOf(definitions, values, (name) => !isListed(secretNames ?? "", name))) return "none";
  }
  if (!isRestartSame) return "restart";
  if (whole === undefined) return "unknown";
  return restart === undefined ? "restart" : "reload";
}

function digestedValues({ parameters, timeoutMs }: Call): Values {
  const values = filterForDigest(parameters);
  return timeoutMs === undefined ? values : values.set(TIMEOUT, `${timeoutMs}`);
}

/** `names` lists the parameters that count, if not all do. */
function callDigest(definitions: Definitions, call: Call, names: string | undefined): string {
  const { primitive, parameters, timeoutMs } = call;
  const known = parameters === primitive.parameters ? primitive.digests : [];
  for (const digest of known) if (digest.timeoutMs === timeoutMs && digest.names === names) return digest.value;

  const counts =
    names === undefined ? undefined : (name: string) => isListed(names, name) || appliesAtStart(name, names);
  const value = digestOf(definitions, digestedValues(call), counts);
  known.push({ timeoutMs, names, value });
  return value;
}

function isListed(list: string, name: string): boolean {
  return list.includes(name) && list.split(" ").includes(name);
}

function digestOf({ options }: Definitions, values: Values, counts?: (name: string) => boolean): string {
  return options.md5Hex(digestText(values, counts));
}

/** The digest without secrets, the timeout, and the parameters that the fencer keeps from a device's agent. */
function secureDigest(
  definitions: Definitions,
  { isFenceDevice }: Primitive,
  values: Values,
  secrets = USUAL_SECRETS,
): string {
  const isForFencer = (name: string): boolean => isFenceDevice && (name.startsWith("pcmk_") || name === "provides");
  return digestOf(definitions, values, (name) => !isListed(secrets, name) && !isForFencer(name) && name !== TIMEOUT);
}

function nodeNames({ cib, primitives }: Definitions): string[] {
  const members = configuredNodes(cib).map(({ attributes }) => attributes["uname"]);
  const remotes = primitives.map(({ connectsTo }) => connectsTo);
  return [...members, ...remotes].filter((name) => name !== undefined);
}

/** A device's entries, each "ID:AGENT:DIGEST,", for the node attributes #digests-all and #digests-secure. */
interface UnfencingDigests {
  readonly all: string;
  readonly secure: string;
  /** The node was unfenced with other parameters of this device. False if it has no record of any. */
  readonly changed: boolean;
}

export function unfencingDigests(definitions: Definitions, device: Primitive, node: NodeValues): UnfencingDigests {
  const values = filterForDigest(parametersOf(definitions, device, node));
  const prefix = `${device.id}:${device.agent.type}:`;
  const all = `${prefix}${digestOf(definitions, values)},`;
  const secure = `${prefix}${secureDigest(definitions, device, values)},`;

  const recorded = node.attributes.get("#digests-all");
  const isSecureSame =
    definitions.options.secretsRemoved === true && hasEntry(node.attributes.get("#digests-secure"), secure);
  const isKnown = recorded !== undefined && recorded !== REDACTED;
  return { all, secure, changed: isKnown && !hasEntry(recorded, all) && !isSecureSame };
}

/** The entries of a cloned device carry an instance number after the id. */
function hasEntry(list: string | undefined, entry: string): boolean {
  return (list ?? "").split(",").some((recorded) => `${recorded.replace(/^([^:]+):\d+:/, "$1:")},` === entry);
}
