// Redacts secrets from a CIB, for read-only users and reports. The result can still be scheduled and explained.
//
// A parameter is secret if its agent declares it so, or if its name suggests it. Operation digests are derived from the
// parameters and would allow offline guessing, so they are redacted too. For read-only users, command lines and
// environments are hidden in the same way.

import { childNamed, type Element, element, withAttributes, withChildren } from "../kernel/cib/element.ts";
import { memoize } from "../kernel/objects.ts";
import { engineOf, replicaHosts } from "./cib/replicas.ts";
import { baseId, primitiveIds } from "./cib/resources.ts";
import { mapChildren } from "./cib/sections.ts";
import { RESTART_REQUESTED } from "./edits/restart.ts";
import { embeddedPasswords, REDACTED, redactPasswords, redactPasswordsInValue } from "./embedded-passwords.ts";
import { ENTRY } from "./history/entries.ts";
import { createdEpochMs } from "./records/creations.ts";
import { parseKeptState } from "./records/kept-state.ts";
import { KEPT_STATE } from "./records/node-records.ts";
import { withoutPrivateNames } from "./records/preflight/private-names.ts";
import { WEB_TOKEN } from "./records/safety-state.ts";
import { isCommandLine } from "./values/command-lines.ts";
import { isSecretName, resourceOfAttribute } from "./values/secret-name.ts";

export { REDACTED as BLOT, redactPasswords as withoutMarked };

const REFERENCE = /^secret:(?:cluster:|file:|env:|\/)/;
const EMBEDDED_REFERENCE = /[^\w-]secret:(?:cluster:\w|file:\/|env:\w)/;
/** The value that Pacemaker's `cibsecret` leaves in the CIB. */
export const PACEMAKER_SECRET = "lrm://";

/** Values shorter than this, and the keywords below, also occur in harmless text: `passive=true`. */
const SHORTEST_SECRET = 4;
const TRUTH = /^(?:true|false|none)$/i;
/** A URL, as scheme, host and the rest. The rest is secret, because webhooks carry their key in the path. */
const ADDRESS = /^(\w+:\/\/)(?:[^\s/@]*@)?([^\s/?#]+)[/?#](.+)$/;

/** The attributes of <podman> and <docker> that hold a command line. */
const ENGINE_ARGUMENTS = ["options", "run-command"];

/**
 * Matches the output of a service as sdk/quoted-output.ts quotes it. A quote that was truncated, or that an earlier
 * release wrote, ends with the line.
 */
const QUOTED_OUTPUT = /its last output: (?:`(?:(?!its last output: )[^`\n])*`|.*)/g;

/** Removes the quoted output of services. It may hold personal data, and secrets that nothing marks. */
export function withoutOutput(text: string): string {
  return text.replace(QUOTED_OUTPUT, "its last output: `(shown to administrators)`");
}

export function isPasswordName(name: string): boolean {
  return /passw(or)?d$/i.test(name);
}

/** True for a reference to a secret that is stored on each node. */
export function isSecretReference(value: string): boolean {
  return value === PACEMAKER_SECRET || REFERENCE.test(value);
}

/** True if a reference is only a part of the value. It is not resolved there. */
export function embedsSecretReference(value: string): boolean {
  return EMBEDDED_REFERENCE.test(value);
}

/** True if a secret is unlike ordinary words, so that it can be redacted wherever it occurs. */
export function isDistinctive(secret: string): boolean {
  return secret.length >= SHORTEST_SECRET && !TRUTH.test(secret);
}

function isSecret(name: string, value: string, names: ReadonlySet<string>): boolean {
  return value !== "" && !isSecretReference(value) && (names.has(name) || isSecretName(name));
}

/**
 * The passwords embedded in a value, and the value itself if it is secret. `names`: the parameters that agents declare
 * secret.
 */
export function secretsInParameter(name: string, value: string, names: ReadonlySet<string>): string[] {
  if (name === KEPT_STATE) return secretsInKeptState(value, names);
  return isSecret(name, value, names) ? [value, ...embeddedPasswords(value)] : embeddedPasswords(value);
}

function secretsInKeptState(text: string, names: ReadonlySet<string>): string[] {
  const attributes = parseKeptState(text)?.attributes ?? [];
  return attributes.flatMap(([name, value]) =>
    resourceOfAttribute(name) === undefined && value !== REDACTED ? secretsInParameter(name, value, names) : [],
  );
}

/**
 * Redacts the record of a cleanly stopped node (records/kept-state.ts). It hides the values of all attributes: only the
 * coordinator needs them, and the record outlives the agents that declare some of them secret.
 */
function redactKeptState(text: string): string {
  const kept = parseKeptState(text);
  if (kept === undefined) return REDACTED;
  const { incarnation, boot, services, agents } = kept;
  const attributes = kept.attributes.map(([name]) => [name, REDACTED]);
  return JSON.stringify({ incarnation, boot, services, agents, attributes });
}

/** The password and the path of an alert recipient's URL. */
export function secretsInRecipient(value: string): string[] {
  const path = ADDRESS.exec(value)?.[3];
  return [...embeddedPasswords(value), ...(path === undefined ? [] : [path])];
}

/** The passwords on the command line of a bundle's containers. */
export function secretsInEngine(attributes: Element["attributes"]): string[] {
  return ENGINE_ARGUMENTS.flatMap((name) => embeddedPasswords(attributes[name] ?? ""));
}

/** Whether a resource may share its parameters with another element: it is a template, or contains an id-ref. */
export function isShared({ name, attributes, children }: Element): boolean {
  return name === "template" || attributes["id-ref"] !== undefined || children.some(isShared);
}

/** The parameter names in all sets below an element, whatever their rules. */
export function parameterNames({ name, children }: Element): string[] {
  if (name === "instance_attributes") return children.map(({ attributes }) => attributes["name"] ?? "");
  return children.flatMap(parameterNames);
}

/** Redacts CIBs that share one configuration. Read-only clients poll, so results are cached. */
export interface CibRedactor {
  /** The secrets removed from the configuration. */
  readonly secrets: readonly string[];
  /** Returns the redacted copy of a CIB. */
  readonly shown: (cib: Element) => Element;
}

interface RedactionOptions {
  /** Redacts exit reasons. */
  readonly cleanText?: (text: string) => string;
  readonly hidesCommandLines?: boolean;
}

/** `names`: the parameters that agents declare secret. */
export function createCibRedactor(
  configuration: Element,
  names: ReadonlySet<string>,
  { cleanText = redactPasswords, hidesCommandLines = false }: RedactionOptions = {},
): CibRedactor {
  const found = new Set<string>();
  const withoutSecrets = withoutValues(configuration, names, found);
  const redacted = hidesCommandLines ? withoutCommandLines(withoutSecrets) : withoutSecrets;
  const cib = element("cib", {}, [configuration]);
  // A failure from before a resource was created is that of a former resource with its id.
  const cleanReason: CleanReason = (reason, resource, epochSeconds) => {
    const isFormer = epochSeconds < Math.floor((createdEpochMs(cib, resource) ?? 0) / 1000);
    return cleanText(isFormer ? withoutOutput(reason) : reason);
  };
  const changed = changedResources(configuration, redacted);
  const ids = new Set((childNamed(configuration, "resources")?.children ?? []).flatMap(primitiveIds));
  // Promotion scores and fail counts are not redacted, whatever their names, because the scheduler needs them.
  const isState = (name: string): boolean => ids.has(baseId(resourceOfAttribute(name) ?? ""));
  const clean = memoize((each: Element) =>
    withoutDigests(withoutValues(each, names, new Set(), isState), changed, cleanReason),
  );
  const shown = (each: Element): Element => {
    if (each === configuration) return redacted;
    return ABOVE_HISTORIES.has(each.name) ? mapChildren(each, shown) : clean(each);
  };
  return { secrets: [...found], shown: (whole) => shown(withoutPrivateNames(whole)) };
}

const ABOVE_HISTORIES: ReadonlySet<string> = new Set(["cib", "status", "node_state", "lrm", "lrm_resources"]);

/**
 * Redacts the secret values below `top`, and adds them to `found`. Among nvpairs, only instance attributes can be
 * secret. The web console's tokens are left out entirely. `isState` selects transient attributes that are not secret.
 */
function withoutValues(
  top: Element,
  names: ReadonlySet<string>,
  found: Set<string>,
  isState: (name: string) => boolean = () => false,
): Element {
  const value = (name: string, text: string): string => {
    if (name === KEPT_STATE) {
      for (const secret of secretsInKeptState(text, names)) found.add(secret);
      return redactKeptState(text);
    }
    if (!isSecret(name, text, names) || (top.name === "transient_attributes" && isState(name)))
      return redactPasswordsInValue(text);
    found.add(text);
    return REDACTED;
  };
  const redact = (each: Element, belowAlerts: boolean, belowParameters: boolean): Element => {
    if (each.name === "podman" || each.name === "docker") return redactEngine(each);

    const inAlerts = belowAlerts || each.name === "alerts";
    const isParameter = belowParameters || each.name === "instance_attributes";
    const visible =
      each.name === "cluster_property_set" ? each.children.filter((pair) => !isWebToken(pair)) : each.children;
    const children = visible.map((child) => redact(child, inAlerts, isParameter));
    const kept = withChildren(each, children);
    const { value: text, name = "" } = each.attributes;
    if (text === undefined || (each.name === "nvpair" ? !isParameter : each.name !== "recipient")) return kept;
    const clean = each.name === "recipient" ? redactPasswordsInValue(text) : value(name, text);
    const shown = inAlerts ? clean.replace(ADDRESS, keepHost) : clean;
    return shown === text ? kept : withAttributes(kept, { value: shown });
  };
  const keepHost = (_: string, begin: string, host: string, rest: string): string => {
    if (rest !== REDACTED) found.add(rest);
    return `${begin}${host}/${REDACTED}`;
  };
  return redact(top, false, false);
}

/**
 * Hides the command lines and environments of resources and alerts. A node attribute with such a name, as in
 * `environment=test`, is none.
 */
function withoutCommandLines(configuration: Element): Element {
  const isHidden = (name = "", value = ""): boolean => isCommandLine(name, value) && !isSecretReference(value);
  const hide = (each: Element, parent: string): Element => {
    const { name, attributes } = each;
    if (name === "podman" || name === "docker") {
      const hidden = ENGINE_ARGUMENTS.filter((key) => isHidden(key, attributes[key]));
      return hidden.reduce((engine, key) => withAttributes(engine, { [key]: REDACTED }), each);
    }
    if (name !== "nvpair") return mapChildren(each, (child) => hide(child, name === "attributes" ? parent : name));

    const isParameter = parent === "instance_attributes";
    return isParameter && isHidden(attributes["name"], attributes["value"])
      ? withAttributes(each, { value: REDACTED })
      : each;
  };
  return mapChildren(configuration, (section) => (section.name === "nodes" ? section : hide(section, "")));
}

function redactEngine(engine: Element): Element {
  const changes = ENGINE_ARGUMENTS.flatMap((name) => {
    const text = engine.attributes[name] ?? "";
    const shown = redactPasswordsInValue(text);
    return shown === text ? [] : [[name, shown]];
  });
  return changes.length === 0 ? engine : withAttributes(engine, Object.fromEntries(changes));
}

function isWebToken({ attributes }: Element): boolean {
  return attributes["name"]?.startsWith(WEB_TOKEN.name) === true;
}

/** The redacted parameter names by primitive id. A primitive with a template or reference gets all redacted names. */
function changedResources(before: Element, after: Element): ReadonlyMap<string, ReadonlySet<string>> {
  const [old, now] = [before, after].map((configuration) => childNamed(configuration, "resources"));
  const everywhere = changedNames(old, now);
  const changed = new Map<string, ReadonlySet<string>>();
  for (const [at, whole] of (old?.children ?? []).entries()) {
    const names = hasReferences(whole) ? everywhere : changedNames(whole, now?.children[at]);
    if (names.size > 0) for (const id of primitiveIds(whole)) changed.set(id, names);

    const engine = engineOf(whole);
    if (engine !== undefined && engineOf(now?.children[at] ?? whole) !== engine)
      for (const { container } of replicaHosts(whole, engine)) changed.set(container, new Set(ENGINE_ARGUMENTS));
  }
  return changed;
}

function changedNames(old: Element | undefined, now: Element | undefined, found = new Set<string>()): Set<string> {
  if (old === undefined || now === undefined || old === now) return found;
  if (old.attributes["value"] !== now.attributes["value"]) found.add(old.attributes["name"] ?? "");
  for (const [at, child] of old.children.entries()) changedNames(child, now.children[at], found);
  return found;
}

function hasReferences({ attributes, children }: Element): boolean {
  return attributes["template"] !== undefined || attributes["id-ref"] !== undefined || children.some(hasReferences);
}

type CleanReason = (reason: string, resource: string, epochSeconds: number) => string;

/**
 * Redacts the digests in the histories of resources with redacted parameters. An entry keeps `op-secure-digest` if that
 * excludes all those parameters, and the scheduler then compares this digest. `changed`: the result of
 * `changedResources`.
 */
function withoutDigests(
  top: Element,
  changed: ReadonlyMap<string, ReadonlySet<string>>,
  cleanReason: CleanReason,
): Element {
  const clean = (each: Element, enclosing: string): Element => {
    const resource = each.name === "lrm_resource" ? baseId(each.attributes["id"] ?? "") : enclosing;
    const kept = mapChildren(each, (child) => clean(child, resource));
    if (each.name === "nvpair" && each.attributes["name"] === "#digests-all")
      return withAttributes(kept, { value: REDACTED });
    if (each.name !== ENTRY) return kept;

    const { "exit-reason": reason, "last-rc-change": time } = each.attributes;
    const cleaned =
      reason === undefined
        ? kept
        : withAttributes(kept, { "exit-reason": cleanReason(reason, resource, Number(time)) });
    const names = changed.get(resource);
    const digest = each.attributes["op-digest"];
    if (names === undefined || digest === undefined || digest === RESTART_REQUESTED) return cleaned;
    const secure = (each.attributes["op-secure-params"] ?? "").split(" ");
    const isSecure = [...names].every((name) => secure.includes(name));
    const others = isSecure ? {} : { "op-secure-digest": undefined };
    return withAttributes(cleaned, { "op-digest": REDACTED, "op-restart-digest": undefined, ...others });
  };
  return clean(top, "");
}
