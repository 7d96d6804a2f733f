// Random CIBs that the cluster accepts. They are drawn from the grammar itself, so a new element or attribute is
// covered without a change here.

import assert from "node:assert/strict";
import { commentElement } from "../../../runtime/kernel/cib/comment.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element, element, withChildren } from "../../../runtime/kernel/cib/element.ts";
import { addConstraint } from "../../../runtime/model/edits/constraint-add.ts";
import { GRAMMAR, SECTIONS } from "../../../runtime/model/validate/grammar.ts";
import { CLUSTER_PROPERTIES, RESOURCE_META } from "../../../runtime/model/validate/options.ts";
import { ID, type ValueKind } from "../../../runtime/model/validate/values.ts";
import { validateCib } from "../../../runtime/model/validate.ts";
import type { Random } from "../../../runtime/sim/random.ts";

const FRAGMENTS = [
  ...[
    ..."\"'\\`\r\n\t\u0085\u2028\u202e\ufeff é😀a$/*{}()<&:=",
    "\r\n",
    "\\u",
    "*/",
    "${",
    "throw 1;",
    "import(",
    "and",
    "date",
  ],
  ...["true", "0", "-0", "007", "1e3", "12345678901234567890", "constructor", "toString", "******"],
];
const TYPED = [
  "0",
  "1",
  "5",
  "-5",
  "INFINITY",
  "-INFINITY",
  "true",
  "10s",
  "0s",
  "9-17",
  "2026-03-01",
  "2026-03-01 08:00:00",
  "property:primary",
  "/srv/cache",
];
const STATE = ["systole-restarted", "standby", "maintenance-mode", "dc-version", "db-data-status", "db_REPL_INFO"];
const AGENTS = [
  { class: "ocf", provider: "systole", type: "dummy" },
  { class: "ocf", provider: "heartbeat", type: "pgsql" },
  { class: "systemd", type: "postfix@a" },
  { class: "stonith", type: "fence_ipmilan" },
];
const USUAL: Readonly<Record<string, readonly string[]>> = {
  "op name": ["start", "stop", "monitor"],
  "rsc_location node": ["n1", "n2"],
  "expression attribute": ["pingd", "#uname"],
  "rule role": ["Promoted", "Master"],
};
/** Attributes that the grammar allows to be absent, and most elements need. */
const LIKELY = ["id", "name", "value", "rsc", "with-rsc", "first", "then", "start", "end", "target", "xpath"];
const SENTENCES = [
  ...[
    "A before B",
    "stop of B before stop of A",
    "A before B symmetrical=false",
    "stop of A before stop of B symmetrical=false",
  ],
  ...[
    "promoted A before B",
    "A with promoted B",
    "A prefers n1 5",
    "A only-on n1 n2",
    "A prefers nodes where defined x by x",
  ],
  ...[
    "A rule score=-INFINITY not_defined pingd or (pingd lt 1 and date-spec hours=9-17)",
    "A avoids nodes where site eq TEXT",
  ],
];
/** Placeholder for a reference that is chosen once all ids are known. */
const REFERENCE = "?";

/** Any text that a CIB can hold. */
export function randomText(random: Random): string {
  return Array.from({ length: random.integer(0, 4) }, () => random.pick(FRAGMENTS)).join("");
}

class Generator {
  readonly #random: Random;
  readonly #hasState: boolean;
  readonly #ids: (readonly [name: string, id: string])[] = [];

  constructor(random: Random, hasState: boolean) {
    this.#random = random;
    this.#hasState = hasState;
  }

  element(name: string, ruleName: string, depth: number): Element {
    const random = this.#random;
    const { required = {}, optional = {}, children = {}, once = [], oneChildOf } = GRAMMAR[ruleName] ?? {};
    if (Object.hasOwn(optional, "id-ref") && random.chance(0.06)) return element(name, { "id-ref": REFERENCE });
    const isLikely = (key: string): boolean =>
      LIKELY.includes(key) || (key === "score" && /^(rule|rsc_.*location)$/.test(name));
    const chosen = Object.entries(optional).filter(
      ([key]) => key !== "id-ref" && random.chance(isLikely(key) ? 0.95 : 0.12),
    );
    const values = [...Object.entries(required), ...chosen].map(([key, kind]) => [key, this.#value(name, key, kind)]);
    const inner: Element[] = [];
    for (const [child, childRule] of Object.entries(children)) {
      const isUsual = depth === 0 || /^(nvpair|op|expression|resource_ref)$/.test(child) || child === oneChildOf?.[0];
      const count = random.chance(depth > 5 ? 0 : isUsual ? 0.9 : 0.3)
        ? random.integer(1, once.includes(child) ? 1 : 3)
        : 0;
      for (let made = 0; made < count; made += 1)
        inner.splice(random.integer(0, inner.length), 0, this.element(child, childRule, depth + 1));
    }
    if (random.chance(0.05))
      inner.splice(random.integer(0, inner.length), 0, commentElement(randomText(random), inner));
    return element(name, { ...Object.fromEntries(values), ...this.#fitting(name, inner) }, inner);
  }

  /** Attributes that random values would rarely get right. */
  #fitting(name: string, children: readonly Element[]): Record<string, string | undefined> {
    const random = this.#random;
    const has = (child: string): boolean => children.some((one) => one.name === child);
    if (name === "primitive" && random.chance(0.9))
      return { provider: undefined, template: undefined, ...random.pick(AGENTS) };
    if (has("resource_set"))
      return Object.fromEntries(["rsc", "with-rsc", "first", "then"].map((key) => [key, undefined]));
    if (name === "rsc_location" && !has("rule")) return { node: "n1" };
    if (name === "cluster_property_set" && random.chance(0.3)) return { id: "cib-bootstrap-options" };
    if (name !== "nvpair") return {};
    if (this.#hasState && random.chance(0.3)) return { name: random.pick(STATE), value: "true" };
    if (this.#hasState && random.chance(0.1)) return { id: `systole-agent-${this.#ids.length}` };
    if (random.chance(0.3)) return {};
    const [option, kind] = random.pick(Object.entries(random.chance(0.5) ? RESOURCE_META : CLUSTER_PROPERTIES));
    const isState =
      /^(dc-version|cluster-infrastructure|have-watchdog|last-lrm-refresh|maintenance-mode|systole-.*)$/.test(option);
    return isState ? {} : { name: option, value: this.#value(name, "value", kind) };
  }

  #value(name: string, key: string, kind: ValueKind): string {
    const random = this.#random;
    if (kind.refersTo !== undefined) return REFERENCE;
    if (kind === ID) {
      const prefix = this.#hasState && name === "rsc_location" && random.chance(0.2) ? "cli-ban-" : "e";
      this.#ids.push([name, `${prefix}${this.#ids.length}`]);
      return this.#ids.at(-1)?.[1] ?? "";
    }
    if (key === "xpath") return random.pick(["/cib", "//nvpair[@name='a b']", '//op[@name="start"]/@id | //tags']);
    if (name === "obj_ref") return random.pick([...this.#ids, ["", "none"]])[1] ?? "";
    const usual = USUAL[`${name} ${key}`];
    if (usual !== undefined && random.chance(0.8)) return random.pick(usual);
    const text = randomText(random);
    if (kind.accepts(text) && random.chance(0.7)) return text;
    return random.pick([...(kind.words ?? TYPED).filter((word) => kind.accepts(word))]) ?? "";
  }

  linked({ name, attributes, children }: Element): Element {
    const rule = GRAMMAR[name === "role" ? "acl_role_ref" : name];
    const entries = Object.entries(attributes).map(([key, value]) => {
      const targets = (rule?.required[key] ?? rule?.optional[key])?.refersTo;
      const ids = this.#ids.filter(([kind]) => targets?.includes(kind));
      return [key, value === REFERENCE && ids.length > 0 ? this.#random.pick(ids)[1] : value];
    });
    return element(
      name,
      Object.fromEntries(entries),
      children.map((child) => this.linked(child)),
    );
  }
}

/** Removes invalid elements until none is left. */
function accepted(cib: Element): Element {
  const errors = validateCib(cib).filter(({ severity }) => severity === "error");
  if (errors.length === 0) return cib;
  // Some paths name <operations> without its id.
  const faulty = new Set(errors.map(({ path }) => path.replace(/operations\[[^\]]*\]/, "operations")));
  const pathOf = ({ name, attributes: { id } }: Element, above: string): string =>
    `${above}/${name}${id === undefined || name === "operations" ? "" : `[@id='${id}']`}`;
  const pruned = (parent: Element, path: string): Element => {
    const kept = parent.children.filter((child) => !faulty.has(pathOf(child, path)));
    return withChildren(
      parent,
      kept.map((child) => pruned(child, pathOf(child, path))),
    );
  };
  const rest = pruned(cib, "/cib");
  assert.notEqual(rest, cib, `no element has the error ${JSON.stringify(errors[0])}`);
  return accepted(rest);
}

/** Adds a constraint as `constraint add` creates it, which an export writes as a sentence. */
function withSentence(cib: Element, random: Random): Element {
  const resources = childNamed(childNamed(cib, "configuration"), "resources")?.children.slice(0, 3) ?? [];
  const words = (word: string): string => {
    if (word === "TEXT") return JSON.stringify(randomText(random));
    return (word === "A" || word === "B") && resources.length > 0
      ? (random.pick(resources).attributes["id"] ?? "")
      : word;
  };
  const made = addConstraint(cib, random.pick(SENTENCES).split(" ").map(words));
  const edited = "edits" in made ? applyEdits(cib, made.edits) : undefined;
  return edited?.ok ? edited.cib : cib;
}

/** `hasState`: include the state that agents, commands and the cluster write. */
export function randomCib(random: Random, hasState: boolean): Element {
  const generator = new Generator(random, hasState);
  const node = (id: number): Element => ({
    ...generator.element("node", "node", 1),
    attributes: { id: `${id}`, uname: `n${id}` },
  });
  const sections = SECTIONS.filter((_, at) => at < 4 || random.chance(0.5)).map((name) =>
    name === "nodes" ? element(name, {}, [node(1), node(2)]) : generator.element(name, name, 0),
  );
  let cib = accepted(element("cib", {}, [generator.linked(element("configuration", {}, sections))]));
  for (let count = random.integer(0, 8); count > 0; count -= 1) cib = withSentence(cib, random);
  return accepted(cib);
}
