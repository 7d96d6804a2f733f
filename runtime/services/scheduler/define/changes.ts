// Detects configuration changes by comparing the digests in the history with those of the definitions.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { REDACTED } from "../../../model/embedded-passwords.ts";
import { digestText, filterForDigest, metaName } from "../digest-text.ts";
import { primitivesWithin } from "./define.ts";
import type { Definitions, NodeValues, Primitive, Values } from "./definitions.ts";
import { findOperation, operationOf } from "./operations.ts";
import { parametersOf, usesHostAddress, withOperationParameters } from "./parameters.ts";

/** unknown: the entry has no digest. A resource that is running is then restarted, as its parameters cannot be trusted. */
export type Change = "none" | "reload" | "restart" | "unknown";

const TIMEOUT = metaName("timeout");
/** Assumed to be secret where the history does not say. */
const USUAL_SECRETS = "passwd password user";

/** What an operation's digest covers, and that digest. */
interface Fingerprint {
  readonly values: Values;
  readonly digest: string;
  /** The digests of the parameters that force a restart, by the list of their names. */
  readonly restartDigests: Map<string, string>;
}

/** By parameters and timeout. Most entries of a resource, on all nodes, share one. */
const fingerprints = new WeakMap<Values, Map<number | undefined, Fingerprint>>();

/** For a recurring operation, any result but "none" means that it must be rescheduled. */
export function changeOf(definitions: Definitions, primitive: Primitive, node: NodeValues, entry: Element): Change {
  const { operation: name = "", interval } = entry.attributes;
  const intervalMs = Math.max(0, Number(interval) || 0);
  const timeoutMs = intervalMs === 0 ? undefined : operationOf(definitions, primitive, name, intervalMs).timeoutMs;

  const compareAs = (operationName: string, hostName: string): Change => {
    const operation = findOperation(primitive.operations, operationName, intervalMs);
    const common = parametersOf(definitions, primitive, node, hostName);
    const parameters = operation === undefined ? common : withOperationParameters(definitions, common, operation, node);
    const change = compare(definitions, primitive, fingerprintOf(definitions, parameters, timeoutMs), entry);
    // A reload would not receive the operation's own parameters.
    return change === "reload" && parameters !== common ? "restart" : change;
  };

  const change = compareAs(name, node.name);
  if (change === "none") return change;

  // A probe may report the parameters with which the service was started.
  if (intervalMs === 0 && compareAs("start", node.name) === "none") return "none";

  // The container may run on a remote or guest node. If it moves, its connection restarts in any case.
  const hosts = usesHostAddress(primitive) ? nodeNames(definitions) : [];
  return hosts.some((host) => compareAs(name, host) === "none") ? "none" : change;
}

/** `timeoutMs` is given only for a recurring operation. */
function fingerprintOf(definitions: Definitions, parameters: Values, timeoutMs: number | undefined): Fingerprint {
  const known = fingerprints.get(parameters) ?? new Map<number | undefined, Fingerprint>();
  const cached = known.get(timeoutMs);
  if (cached !== undefined) return cached;

  const values = filterForDigest(parameters);
  if (timeoutMs !== undefined) values.set(TIMEOUT, `${timeoutMs}`);
  const fingerprint = { values, digest: digestOf(definitions, values), restartDigests: new Map<string, string>() };
  fingerprints.set(parameters, known.set(timeoutMs, fingerprint));
  return fingerprint;
}

function compare(
  definitions: Definitions,
  primitive: Primitive,
  fingerprint: Fingerprint,
  { attributes }: Element,
): Change {
  const { values, digest } = fingerprint;
  const { "op-digest": whole, "op-restart-digest": restart, "op-secure-digest": secure } = attributes;
  const { "op-force-restart": restartNames, "op-secure-params": secretNames } = attributes;

  // In a redacted CIB, only the secure digest can tell of a change.
  const isRedacted = whole === REDACTED;
  if (isRedacted && secure === undefined) return "none";

  const isRestartSame = restart === undefined || restart === restartDigest(definitions, fingerprint, restartNames);
  if (isRestartSame && whole === digest) return "none";

  if ((isRedacted || definitions.options.secretsRemoved === true) && secure !== undefined) {
    if (secure === secureDigest(definitions, primitive, values, secretNames)) return "none";
    if (secure === digestOf(definitions, values, (name) => !isListed(secretNames ?? "", name))) return "none";
  }
  if (!isRestartSame) return "restart";
  if (whole === undefined) return "unknown";
  return restart === undefined ? "restart" : "reload";
}

function restartDigest(definitions: Definitions, fingerprint: Fingerprint, names: string | undefined): string {
  const { values, digest, restartDigests } = fingerprint;
  if (names === undefined) return digest;

  const known = restartDigests.get(names) ?? digestOf(definitions, values, (name) => isListed(names, name));
  restartDigests.set(names, known);
  return known;
}

function isListed(list: string, name: string): boolean {
  return list.split(" ").includes(name);
}

function digestOf({ options }: Definitions, values: Values, counts?: (name: string) => boolean): string {
  return options.md5Hex(
    digestText(counts === undefined ? values : new Map([...values].filter(([name]) => counts(name)))),
  );
}

/** Without secrets, the timeout, and the parameters that the fencer keeps from a device's agent. */
function secureDigest(
  definitions: Definitions,
  { isFenceDevice }: Primitive,
  values: Values,
  secrets = USUAL_SECRETS,
): string {
  const isForFencer = (name: string): boolean => isFenceDevice && (name.startsWith("pcmk_") || name === "provides");
  return digestOf(definitions, values, (name) => !isListed(secrets, name) && !isForFencer(name) && name !== TIMEOUT);
}

function nodeNames({ configuration, resources }: Definitions): string[] {
  const members = childrenNamed(childNamed(configuration, "nodes"), "node").map(
    ({ attributes }) => attributes["uname"],
  );
  const remotes = resources.flatMap(primitivesWithin).map(({ connectsTo }) => connectsTo);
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
