// Hides the names of surveyed files (survey.ts) from read-only users, if they lie in a directory that is private on any
// node: one that not every user may list. A name gets the same alias in the lists of all nodes, so these users can
// still compare the nodes, with the same results.

import { type Element, withAttributes } from "../../../kernel/cib/element.ts";
import { isRecord, memoize } from "../../../kernel/objects.ts";
import { configSection, mapChildren } from "../../cib/sections.ts";
import { nodeStates, transientSets } from "../../cib/status-section.ts";
import { isSecretName } from "../../values/secret-name.ts";
import { tryParseJson } from "../../values/text.ts";
import { PREFLIGHT_ATTRIBUTE } from "../preflight.ts";

const PRIVATE_DIRECTORIES = "privateDirectories";
const PATH_MEMBERS: readonly string[] = ["path", "realPath", "mountPoint", "mountPoints", PRIVATE_DIRECTORIES];
const ABOVE_PAIRS = /^(?:status|node_state|transient_attributes|instance_attributes)$/;
/** Without the punctuation after it. */
const PATH_IN_TEXT = /\/[^\s"'`,;]*[^\s"'`,;.:)]/g;

/**
 * The parsed preflight attribute of one node, with its paths and its private directories. Nothing is validated, so that
 * a malformed survey is redacted too.
 */
interface Published {
  readonly value: unknown;
  readonly paths: readonly string[];
  readonly directories: readonly string[];
}

/** Copies a JSON value. `change` gets each string with the name of its member. */
function mapStrings(value: unknown, change: (text: string, member: string) => string, member = ""): unknown {
  if (typeof value === "string") return change(value, member);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, change, member));
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, mapStrings(item, change, name)]));
}

const publishedIn = memoize((pair: Element): Published => {
  const paths: string[] = [];
  const directories: string[] = [];
  const value = mapStrings(tryParseJson(pair.attributes["value"] ?? ""), (text, member) => {
    if (PATH_MEMBERS.includes(member)) (member === PRIVATE_DIRECTORIES ? directories : paths).push(text);
    return text;
  });
  return { value, paths, directories };
});

/** The ancestors of a path, then the path itself: /a/b gives /a and /a/b. */
function prefixesOf(path: string): string[] {
  return [...path.matchAll(/(?<=[^/])(?=\/|$)/g)].map(({ index }) => path.slice(0, index));
}

function pathsBelow({ attributes: { name = "", value = "" }, children }: Element): string[] {
  return [...((!isSecretName(name) && value.match(PATH_IN_TEXT)) || []), ...children.flatMap(pathsBelow)];
}

/**
 * The paths that the resources mention. They are not hidden, because read-only users see them in the configuration
 * anyway.
 */
const configuredPaths = memoize((resources: Element) => new Set(pathsBelow(resources).flatMap(prefixesOf)));

class PrivateNames {
  readonly #directories: ReadonlySet<string>;
  readonly #configured: ReadonlySet<string>;
  readonly #numbers = new Map<string, number>();
  /** The hidden paths that PATH_IN_TEXT would cut short, as at a space. The longest first. */
  readonly #unusual: readonly string[];

  constructor(published: readonly Published[], configured: ReadonlySet<string>) {
    this.#directories = new Set(published.flatMap(({ directories }) => directories));
    this.#configured = configured;
    this.#unusual = [...new Set(published.flatMap(({ paths }) => paths))]
      .filter((path) => this.path(path) !== path && path.match(PATH_IN_TEXT)?.[0] !== path)
      .sort((first, second) => second.length - first.length);
  }

  /** Replaces each name below a private directory with `[hidden-N]`, unless the configuration mentions it. */
  path(path: string): string {
    const prefixes = prefixesOf(path);
    const depth = prefixes.findIndex((prefix) => this.#directories.has(prefix));
    if (depth < 0) return path;

    const nameOf = (prefix: string, index: number): string => {
      if (index <= depth || this.#configured.has(prefix)) return prefix.slice(prefix.lastIndexOf("/"));
      if (!this.#numbers.has(prefix)) this.#numbers.set(prefix, this.#numbers.size + 1);
      return `/[hidden-${this.#numbers.get(prefix)}]`;
    };
    return prefixes.map(nameOf).join("");
  }

  /** Hides the paths in a text. The aliases have no numbers here, because those would change with the lists. */
  text(text: string): string {
    const hide = (path: string) => this.path(path).replace(/\[hidden-\d+\]/g, "[hidden]");
    const usual = this.#unusual.reduce((result, path) => result.replaceAll(path, () => hide(path)), text);
    return usual.replace(PATH_IN_TEXT, hide);
  }

  readonly pair = memoize((pair: Element): Element => {
    const shown = mapStrings(publishedIn(pair).value, (text, member) =>
      PATH_MEMBERS.includes(member) ? this.path(text) : this.text(text),
    );
    return shown === undefined ? pair : withAttributes(pair, { value: JSON.stringify(shown) });
  });

  /** Unchanged elements keep their identity, on which the caches of other redactions rest. */
  readonly element: (element: Element) => Element = memoize((element: Element) => {
    if (element.attributes["name"] === PREFLIGHT_ATTRIBUTE) return this.pair(element);
    return ABOVE_PAIRS.test(element.name) ? mapChildren(element, this.element) : element;
  });
}

/** The latest aliases, by <resources> section. Cached, because clients poll, and the surveys seldom change. */
const latest = new WeakMap<Element, { readonly pairs: readonly Element[]; readonly names: PrivateNames }>();

function privateNamesOf(cib: Element): PrivateNames | undefined {
  const pairs = nodeStates(cib)
    .flatMap((state) => transientSets(state).flatMap(({ children }) => children))
    .filter(({ attributes }) => attributes["name"] === PREFLIGHT_ATTRIBUTE);
  const published = pairs.map(publishedIn);
  if (published.every(({ directories }) => directories.length === 0)) return undefined;

  const resources = configSection(cib, "resources") ?? cib;
  const known = latest.get(resources);
  if (known?.pairs.length === pairs.length && known.pairs.every((pair, at) => pair === pairs[at])) return known.names;

  const names = new PrivateNames(published, configuredPaths(resources));
  latest.set(resources, { pairs, names });
  return names;
}

export function withoutPrivateNames(cib: Element): Element {
  const names = privateNamesOf(cib);
  return names === undefined
    ? cib
    : mapChildren(cib, (section) => (section.name === "status" ? names.element(section) : section));
}

/** For the texts that are made from the whole CIB, and then reach read-only users and alerts. */
export function privateNameRedactor(cib: Element): (text: string) => string {
  const names = privateNamesOf(cib);
  return (text) => names?.text(text) ?? text;
}
