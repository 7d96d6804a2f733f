// Builds the resources and constraints for the virtual routers of all nodes. A node's score for an address is its VRRP
// priority.

import { type Element, element } from "../../../kernel/cib/element.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { FOLLOW_CARRIER } from "../../../model/records/carrier.ts";
import { configurationXml, Ids, metaAttributes, pairs, primitive } from "../cib-elements.ts";
import type { Check, Track } from "./checks.ts";
import type { Address, Router } from "./routers.ts";

/** A router as one node has it. */
export interface Member extends Router {
  /** Undefined for all nodes whose files were not read. */
  readonly node: string | undefined;
}

/** Outweighs any difference between priorities. */
const STICKINESS = "1000";
const ADDRESS_OPERATIONS = [
  { name: "start", interval: "0s", timeout: "20s" },
  { name: "stop", interval: "0s", timeout: "20s" },
  { name: "monitor", interval: "10s", timeout: "20s" },
];
/** What an operation of a check may take beyond its command. */
const CHECK_RESERVE_MS = 20_000;

type Term = Readonly<Record<string, string>>;

const agentNamed = (type: string) => ({ class: "ocf", provider: "systole", type });
const duration = (ms: number): string => (ms % 1_000 === 0 ? `${ms / 1_000}s` : `${ms}ms`);

function rule(id: string, score: string, terms: readonly Term[]): Element {
  const expressions = terms.map((term, at) => element("expression", { id: `${id}-${at + 1}`, ...term }));
  return element("rule", { id, score, ...(terms.length > 1 && { "boolean-op": "and" }) }, expressions);
}

/** The terms that hold on the node of `member`. */
function onNode({ node }: Member, members: readonly Member[]): Term[] {
  if (node !== undefined) return [{ attribute: "#uname", operation: "eq", value: node }];
  return members.flatMap((other) => (other.node ? [{ attribute: "#uname", operation: "ne", value: other.node }] : []));
}

/** The score that a weighted track adds while its attribute has `value`. */
function effectOf({ weight, isReversed }: Track): { readonly value: string; readonly score: number } {
  return { value: weight > 0 ? "1" : "0", score: isReversed ? -weight : weight };
}

class Builder {
  readonly #ids = new Ids();
  readonly #resources: Element[] = [];
  readonly #constraints: Element[] = [];
  /** By the JSON of the check: its id, and the nodes that track it. */
  readonly #checks = new Map<string, { check: Check; id: string; nodes: Set<string | undefined> }>();
  readonly #nodes = new Set<string | undefined>();

  /** `members` have the same addresses, in the same order. */
  add(members: readonly [Member, ...Member[]]): void {
    const id = this.#ids.take(members[0].name);
    for (const { node } of members) this.#nodes.add(node);
    this.#resources.push(this.#addresses(id, members));
    this.#addPriorities(id, members);

    const uses = members.flatMap((member) => member.tracks.map((track) => ({ member, track })));
    for (const [first, ...others] of groupBy(uses, ({ track }) => JSON.stringify(track)).values()) {
      if (first === undefined) continue;
      const users = new Set([first, ...others].map(({ member }) => member));
      const attribute = this.#checkId(first.track.check, users);
      const places = users.size === members.length ? [[]] : [...users].map((member) => onNode(member, members));
      for (const place of places) this.#addTrack(id, first.track, attribute, place);
    }
  }

  xml(): string {
    const clones = [...this.#checks.values()].map(({ check, id, nodes }) => this.#clone(check, id, nodes));
    return configurationXml([...clones, ...this.#resources], this.#constraints);
  }

  #addresses(id: string, members: readonly [Member, ...Member[]]): Element {
    const [{ addresses }] = members;
    const preferred = members.reduce((best, member) => (member.priority > best.priority ? member : best));
    const meta = { "resource-stickiness": preferred.preempts ? "0" : STICKINESS };

    const links = [
      ...groupBy([...addresses.keys()], (at) => members.map((member) => linkOf(member.addresses[at])).join()).values(),
    ];
    const [only] = links;
    if (only !== undefined && links.length === 1) return this.#address(id, only, members, meta);

    const primitives = links.map((link) => {
      const name = `${id}-${addresses[link[0] ?? 0]?.device}`;
      return this.#address(this.#ids.take(name), link, members, {});
    });
    return element("group", { id }, [metaAttributes(id, meta), ...primitives]);
  }

  /** `link`: the indexes of the addresses that share an interface on each node. */
  #address(id: string, link: readonly number[], members: readonly [Member, ...Member[]], meta: Term): Element {
    const on = (member: Member): Address[] => link.flatMap((at) => member.addresses[at] ?? []);
    const addresses = on(members[0]);
    const device = addresses[0]?.device ?? "";

    const overrides = members.flatMap((member) => {
      const other = on(member)[0]?.device ?? device;
      if (other === device) return [];
      const set = this.#ids.take(`${id}-on-${member.node}`);
      const condition = rule(`${set}-rule`, "INFINITY", onNode(member, members));
      return [element("instance_attributes", { id: set, score: "1" }, [condition, ...pairs(set, { device: other })])];
    });

    return primitive(id, {
      agent: agentNamed("ip-address"),
      parameters: { address: addresses.map(({ address }) => address).join(" "), device },
      operations: ADDRESS_OPERATIONS,
      sets: [metaAttributes(id, { ...meta, [FOLLOW_CARRIER]: `${addresses[0]?.followsCarrier}` }), ...overrides],
    });
  }

  #addPriorities(id: string, members: readonly Member[]): void {
    // A negative score bans a node, while keepalived's priority never falls below 1.
    const lowest = ({ priority, tracks }: Member): number =>
      tracks.reduce((sum, track) => sum + Math.min(0, effectOf(track).score), priority);
    const offset = Math.max(0, ...members.map((member) => 1 - lowest(member)));

    for (const member of members) {
      const { node, priority } = member;
      const score = `${priority + offset}`;
      const name = `${id}-priority-${node ?? "others"}`;
      if (node === undefined) this.#addRule(name, id, score, onNode(member, members));
      else this.#constraints.push(element("rsc_location", { id: this.#ids.take(name), rsc: id, node, score }));
    }
  }

  /** `place` restricts it to one member; empty for all. */
  #addTrack(id: string, track: Track, attribute: string, place: readonly Term[]): void {
    const name = `${id}-tracks-${attribute}`;
    // "ne" also holds where the check has no result yet, so that a node that has just booted takes no address.
    const fault = { attribute, operation: "ne", value: track.isReversed ? "0" : "1" };
    if (track.weight === 0) {
      this.#addRule(name, id, "-INFINITY", [...place, fault]);
      return;
    }

    const { value, score } = effectOf(track);
    const opposite = value === "1" ? "0" : "1";
    const term = score > 0 ? { attribute, operation: "eq", value } : { attribute, operation: "ne", value: opposite };
    this.#addRule(name, id, `${score}`, [...place, term]);
  }

  #addRule(name: string, resource: string, score: string, terms: readonly Term[]): void {
    const id = this.#ids.take(name);
    const condition = rule(this.#ids.take(`${id}-rule`), score, terms);
    this.#constraints.push(element("rsc_location", { id, rsc: resource }, [condition]));
  }

  #checkId(check: Check, users: ReadonlySet<Member>): string {
    const key = JSON.stringify(check);
    const entry = this.#checks.get(key) ?? { check, id: this.#ids.take(check.name.slice(0, 64)), nodes: new Set() };
    this.#checks.set(key, entry);
    for (const { node } of users) entry.nodes.add(node);
    return entry.id;
  }

  #clone(check: Check, id: string, nodes: ReadonlySet<string | undefined>): Element {
    const { command, intervalMs, timeoutMs, rise, fall, user } = check;
    const cloneId = this.#ids.take(`${id}-clone`);
    for (const node of this.#nodes) {
      if (node === undefined || nodes.has(node)) continue;
      const ban = { id: this.#ids.take(`${cloneId}-never-on-${node}`), rsc: cloneId, node, score: "-INFINITY" };
      this.#constraints.push(element("rsc_location", ban));
    }

    const timeout = duration(timeoutMs + CHECK_RESERVE_MS);
    const settings = { timeout: duration(timeoutMs), rise: `${rise}`, fall: `${fall}`, ...(user && { user }) };
    const resource = primitive(id, {
      agent: agentNamed("script-check"),
      parameters: { command, attribute: id, ...settings },
      operations: [
        { name: "start", interval: "0s", timeout },
        { name: "stop", interval: "0s", timeout: duration(CHECK_RESERVE_MS) },
        { name: "monitor", interval: duration(intervalMs), timeout },
      ],
    });
    return element("clone", { id: cloneId }, [resource]);
  }
}

function linkOf(address: Address | undefined): string {
  return `${address?.device} ${address?.followsCarrier}`;
}

export function routersXml(routers: readonly (readonly [Member, ...Member[]])[]): string {
  const builder = new Builder();
  for (const members of routers) builder.add(members);
  return builder.xml();
}
