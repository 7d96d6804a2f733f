// Replaces secrets with `secret:kept` on export, and restores them from the running configuration on apply.
// The original element is never matched by position, because sets and recipients can be deleted and reordered.

import type { Renames } from "../../../sdk/parameters.ts";
import { childrenNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { append, given } from "../../kernel/objects.ts";
import { isComment } from "../cib/elements.ts";
import { embeddedPasswords } from "../embedded-passwords.ts";
import { isDistinctive, secretsInRecipient } from "../secrets.ts";
import { RESOURCE_ELEMENTS } from "../validate/grammar.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { isSecretName } from "../values/secret-name.ts";
import { isGeneratedId } from "./reconcile.ts";
import { isPlain, OPTION_SETS } from "./state.ts";

/** Placeholder for a value that stays in the cluster. */
export const KEPT_SECRET = "secret:kept";

type Parameters = readonly { readonly name: string; readonly type: string; readonly renamedTo?: string }[] | undefined;
type ParametersOf = (agent: Element["attributes"]) => { readonly parameters?: Parameters };

/** Gives the type "secret" to parameters named like a password, which many OCF agents declare as ordinary strings. */
export function withPasswordTypes(parameters: NonNullable<Parameters>): NonNullable<Parameters> {
  return parameters.map(({ name, type, renamedTo }) => ({
    name,
    ...given({ renamedTo }),
    type: type === "string" && /pass(?:w(?:or)?d|phrase)$/i.test(name) ? "secret" : type,
  }));
}

/** What the ancestors of an element say about it. */
interface Position {
  readonly parameters?: Parameters;
  readonly inAlerts?: boolean;
  readonly inParameters?: boolean;
}

/**
 * The secrets in the value of an nvpair or recipient. The whole value is secret if the agent declares that. For a
 * parameter that the agent does not describe, the name decides. Otherwise only embedded passwords count, and in alerts
 * the path of a URL. A part that could be an ordinary word is represented by the whole value.
 */
function secretsIn({ name: kind, attributes }: Element, position: Position, declared: ReadonlySet<string>): string[] {
  const { name = "", value = "" } = attributes;
  if ((kind !== "nvpair" && kind !== "recipient") || value === "" || value.startsWith("secret:")) return [];

  const type = position.parameters?.find((parameter) => parameter.name === name)?.type;
  const isSecretElsewhere = isSecretName(name) || (position.inParameters && declared.has(name));
  if (type === undefined ? isSecretElsewhere : type === "secret") return [value];

  const parts = position.inAlerts ? secretsInRecipient(value) : embeddedPasswords(value);
  return parts.map((part) => (isDistinctive(part) ? part : value));
}

/**
 * Replaces each value that is or contains a secret with `secret:kept`, and returns those secrets too. `declared` has
 * the secret parameters of all agents. It decides where no agent is named: in a group, a template's user or an alert.
 */
export function withoutSecrets(
  configuration: Element,
  agents: ParametersOf,
  declared: ReadonlySet<string>,
): { readonly configuration: Element; readonly secrets: readonly string[] } {
  const secrets: string[] = [];
  const hide = (element: Element, above: Position): Element => {
    if (element.name === "utilization") return element;

    const position = {
      parameters: element.attributes["type"] === undefined ? above.parameters : agents(element.attributes).parameters,
      inAlerts: above.inAlerts || element.name === "alerts",
      inParameters: above.inParameters || element.name === "instance_attributes",
    };
    const found = secretsIn(element, position, declared);
    secrets.push(...found);

    const children = element.children.map((child) => hide(child, position));
    return withChildren(found.length === 0 ? element : withAttributes(element, { value: KEPT_SECRET }), children);
  };
  return { configuration: hide(configuration, {}), secrets };
}

export function hasKeptSecret({ attributes, children }: Element): boolean {
  return attributes["value"] === KEPT_SECRET || children.some(hasKeptSecret);
}

/** An nvpair or secret recipient, with its lookup keys. */
interface SecretSite {
  readonly element: Element;
  readonly owner: Element;
  /**
   * The keys by which the element is matched, best first: its id, its parent's id, and its scope (`scopeOf`). An id
   * that is generated gives no key.
   */
  readonly keys: readonly string[];
}

const OWNERS: ReadonlySet<string> = new Set([...RESOURCE_ELEMENTS, "template", "alert", "node"]);

function isSecretRecipient({ name, attributes: { value = "" } }: Element): boolean {
  return name === "recipient" && (value === KEPT_SECRET || secretsInRecipient(value).length > 0);
}

function ruleKey({ name, attributes: { id, ...attributes }, children }: Element): unknown {
  const terms = children.filter((child) => !isComment(child));
  return [name, Object.entries(attributes).sort(), terms.map(ruleKey)];
}

/**
 * The key that distinguishes an element from its siblings without an id. The score of a set is no part of it: changing
 * it only reorders the sets.
 */
function scopeOf(element: Element): unknown {
  const { name, interval, role, value } = element.attributes;
  if (OPTION_SETS.has(element.name)) return [element.name, childrenNamed(element, "rule").map(ruleKey)];
  if (element.name === "op") return [name, parseIntervalMs(interval), role];
  return [element.name, isSecretRecipient(element) ? undefined : value];
}

/** The former names of the parameters of a resource or device. */
type RenamesOf = (owner: Element) => Renames;

function secretSitesIn(
  parent: Element,
  renamesOf: RenamesOf,
  outer: Element = parent,
  path: readonly Element[] = [],
): SecretSite[] {
  const [owner, above] = OWNERS.has(parent.name) ? [parent, []] : [outer, [...path, parent]];
  return parent.children.flatMap((element) => {
    // A file describes only the plain sets of a node.
    if (parent.name === "node" && !isPlain(element)) return [];
    const below = secretSitesIn(element, renamesOf, owner, above);
    if (element.name !== "nvpair" && !isSecretRecipient(element)) return below;
    const ids = [element, parent].map((one) => one.attributes["id"]).filter((id) => !isGeneratedId(id));
    const { name = "" } = element.attributes;
    const currentName = renamesOf(owner).get(name) ?? name;
    const keys = [...ids, above.map(scopeOf)].map((place) =>
      JSON.stringify([owner.name === "node", owner.attributes["id"], element.name, currentName, place]),
    );
    return [{ element, owner, keys }, ...below];
  });
}

function byKey(sites: readonly SecretSite[]): ReadonlyMap<string, readonly Element[]> {
  const found = new Map<string, Element[]>();
  for (const { element, keys } of sites) {
    for (const key of keys) append(found, key, element);
  }
  return found;
}

/** A `secret:kept` that matches no running value, or more than one. */
export interface LostSecret {
  readonly resource: string;
  readonly parameter: string;
  readonly isAmbiguous: boolean;
}

/** Restores the running value for each unambiguous `secret:kept`, under whichever of its names the parameter runs. */
export function withKeptSecrets(
  wanted: Element,
  running: Element,
  renamesOf: RenamesOf = () => new Map(),
): { readonly element: Element; readonly lost: readonly LostSecret[] } {
  if (!hasKeptSecret(wanted)) return { element: wanted, lost: [] };

  const sites = secretSitesIn(wanted, renamesOf);
  const kept = sites.filter(({ element }) => element.attributes["value"] === KEPT_SECRET);
  // A running recipient that the file lists in plain text cannot be the one that `secret:kept` stands for.
  const isSpelledOut = ({ element: { name, attributes }, owner }: SecretSite): boolean =>
    name === "recipient" &&
    attributes["value"] !== KEPT_SECRET &&
    sites.some(
      (one) =>
        one.owner.attributes["id"] === owner.attributes["id"] &&
        one.element.name === name &&
        one.element.attributes["value"] === attributes["value"],
    );
  const claims = byKey(kept);
  const origins = byKey(secretSitesIn(running, renamesOf).filter((site) => !isSpelledOut(site)));

  const values = new Map<Element, string>();
  const lost: LostSecret[] = [];
  for (const { element, owner, keys } of kept) {
    const [key = ""] = keys;
    const [origin, ...others] = origins.get(key) ?? [];
    const value = origin?.attributes["value"];
    // A node attribute is never ambiguous, because a file always has the first of each name.
    const isAmbiguous =
      value !== undefined && owner.name !== "node" && (others.length > 0 || claims.get(key)?.length !== 1);
    const { id = "the cluster", uname: resource = id } = owner.attributes;
    if (value !== undefined && !isAmbiguous) values.set(element, value);
    else lost.push({ resource, parameter: element.attributes["name"] ?? "a recipient", isAmbiguous });
  }

  const filled = (element: Element): Element => {
    const value = values.get(element);
    return withChildren(
      value === undefined ? element : withAttributes(element, { value }),
      element.children.map(filled),
    );
  };
  return { element: filled(wanted), lost };
}
