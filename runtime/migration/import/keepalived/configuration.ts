// Builds the resources and constraints for the virtual routers of all nodes. A node's score for an address is its VRRP
// priority.
//
// A track is a check that a router watches (checks.ts). Each check becomes a clone of script-check, which sets a node
// attribute to 1 or 0. A location rule on that attribute adds the track's weight, or bans the node if the weight is 0.

import { type Element, element } from "../../../kernel/cib/element.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { FOLLOW_CARRIER } from "../../../model/records/carrier.ts";
import { configurationXml, Ids, metaAttributes, pairs, primitive } from "../cib-elements.ts";
import type { Check, Track } from "./checks.ts";
import type { Address, Router } from "./routers.ts";

/** A virtual router as the file of one node defines it. */
export interface Member extends Router {
  /** Undefined if this member stands for all nodes whose files were not read. */
  readonly node: string | undefined;
}

/** The stickiness for `nopreempt`. It outweighs any difference between priorities. */
const STICKINESS = "1000";
const ADDRESS_OPERATIONS = [
  { name: "start", interval: "0s", timeout: "20s" },
  { name: "stop", interval: "0s", timeout: "20s" },
  { name: "monitor", interval: "10s", timeout: "20s" },
];
const NOTIFIER_OPERATIONS = [
  ...["start", "promote", "demote"].map((name) => ({ name, interval: "0s", timeout: "20s" })),
  // A failed stop of a notifier leaves nothing running, so it must not cause a fence.
  { name: "stop", interval: "0s", timeout: "20s", "on-fail": "ignore" },
  { name: "monitor", interval: "1s", timeout: "20s", role: "Unpromoted" },
  { name: "monitor", interval: "10s", timeout: "20s", role: "Promoted" },
];
/** What an operation of a check may take beyond its command. */
const CHECK_RESERVE_MS = 20_000;

/** The attributes of one expression of a rule. Also used for other sets of names and values. */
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

/** Whether the addresses stay where they are instead of failing back. The member with the highest priority decides. */
export function isSticky(members: readonly [Member, ...Member[]]): boolean {
  return !members.reduce((best, member) => (member.priority > best.priority ? member : best)).preempts;
}

/**
 * Lets `state MASTER` decide between the members with the highest priority. All priorities and weights are doubled, so
 * that its one point more changes no other comparison.
 */
export function withTieDecided(members: readonly [Member, ...Member[]]): [Member, ...Member[]] {
  const highest = Math.max(...members.map(({ priority }) => priority));
  const tied = members.filter(({ priority }) => priority === highest);
  const masters = tied.filter(({ startsAsMaster }) => startsAsMaster);
  if (masters.length === 0 || masters.length === tied.length) return [...members];

  const doubled = (member: Member): Member => ({
    ...member,
    priority: 2 * member.priority + Number(masters.includes(member)),
    tracks: member.tracks.map((track) => ({ ...track, weight: 2 * track.weight })),
  });
  const [first, ...others] = members;
  return [doubled(first), ...others.map(doubled)];
}

class Builder {
  readonly #ids = new Ids();
  readonly #resources: Element[] = [];
  readonly #constraints: Element[] = [];
  /** By the JSON of the check: its id, and the nodes that track it. */
  readonly #checks = new Map<string, { check: Check; id: string; nodes: Set<string | undefined> }>();
  readonly #nodes = new Set<string | undefined>();

  /** Adds one virtual router. Its `members` have the same addresses, in the same order. */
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
      // A check that all members track gets one rule. Otherwise each member that tracks it gets a rule for its node.
      const places = users.size === members.length ? [[]] : [...users].map((member) => onNode(member, members));
      for (const place of places) this.#addTrack(id, first.track, attribute, place);
    }

    const count = Math.max(...members.map(({ notifiers }) => notifiers.length));
    for (let at = 0; at < count; at += 1) this.#addNotifier(id, members, at);
  }

  xml(): string {
    const clones = [...this.#checks.values()].map(({ check, id, nodes }) => this.#clone(check, id, nodes));
    return configurationXml([...clones, ...this.#resources], this.#constraints);
  }

  /** The resource for the addresses: one primitive for each interface, in a group if there are several. */
  #addresses(id: string, members: readonly [Member, ...Member[]]): Element {
    const [{ addresses }] = members;
    const meta = { "resource-stickiness": isSticky(members) ? STICKINESS : "0" };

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

  /** One ip-address primitive. `link` has the indexes of the addresses that share an interface on each node. */
  #address(id: string, link: readonly number[], members: readonly [Member, ...Member[]], meta: Term): Element {
    const on = (member: Member): Address[] => link.flatMap((at) => member.addresses[at] ?? []);
    const addresses = on(members[0]);
    const device = addresses[0]?.device ?? "";

    const overrides = members.flatMap((member) => {
      const other = on(member)[0]?.device ?? device;
      return other === device ? [] : this.#nodeParameters(id, member, members, { device: other });
    });

    return primitive(id, {
      agent: agentNamed("ip-address"),
      parameters: { address: addresses.map(({ address }) => address).join(" "), device },
      operations: ADDRESS_OPERATIONS,
      sets: [metaAttributes(id, { ...meta, [FOLLOW_CARRIER]: `${addresses[0]?.followsCarrier}` }), ...overrides],
    });
  }

  #nodeParameters(id: string, member: Member, members: readonly Member[], values: Term): Element {
    const set = this.#ids.take(`${id}-on-${member.node ?? "others"}`);
    const condition = rule(`${set}-rule`, "INFINITY", onNode(member, members));
    return element("instance_attributes", { id: set, score: "1" }, [condition, ...pairs(set, values)]);
  }

  /** What puts a member into keepalived's state FAULT, as parameters of script-notify. */
  #faultsOf(member: Member): Term {
    const checks = (isReversed: boolean): string[] =>
      member.tracks
        .filter((track) => track.weight === 0 && track.isReversed === isReversed)
        .map(({ check }) => this.#checkId(check, new Set([member])));
    const devices = member.addresses.flatMap(({ device, followsCarrier }) => (followsCarrier ? device : []));

    const lists = Object.entries({ checks: checks(false), reversedChecks: checks(true), devices });
    return Object.fromEntries(
      lists.flatMap(([name, list]) => (list.length === 0 ? [] : [[name, JSON.stringify([...new Set(list)])]])),
    );
  }

  /**
   * Adds a promotable clone for the notifier with the index `at` of each member. It is promoted where the addresses
   * run, but the addresses never wait for it.
   */
  #addNotifier(addresses: string, members: readonly [Member, ...Member[]], at: number): void {
    const id = this.#ids.take(`${addresses}-notify`);
    const valuesOf = (member: Member): Term => ({ ...member.notifiers[at], ...this.#faultsOf(member) });
    const isCommon = ([name, value]: [string, string]) => members.every((member) => valuesOf(member)[name] === value);
    const parameters = Object.fromEntries(Object.entries(valuesOf(members[0])).filter(isCommon));
    const sets = members.flatMap((member) => {
      const values = Object.entries(valuesOf(member)).filter((entry) => !isCommon(entry));
      return values.length === 0 ? [] : this.#nodeParameters(id, member, members, Object.fromEntries(values));
    });

    const clone = this.#ids.take(`${id}-clone`);
    const resource = primitive(id, {
      agent: agentNamed("script-notify"),
      parameters,
      sets,
      operations: NOTIFIER_OPERATIONS,
    });
    this.#resources.push(element("clone", { id: clone }, [metaAttributes(clone, { promotable: "true" }), resource]));

    const order = (first: string, then: string, kind: string): Element => {
      // biome-ignore lint/suspicious/noThenProperty: an attribute of the CIB
      const actions = { first: addresses, "first-action": first, then: clone, "then-action": then };
      return element("rsc_order", {
        id: this.#ids.take(`${id}-after-${first}`),
        ...actions,
        kind,
        symmetrical: "false",
      });
    };
    const colocation = {
      rsc: clone,
      "rsc-role": "Promoted",
      "with-rsc": addresses,
      score: "INFINITY",
      influence: "false",
    };
    this.#constraints.push(
      element("rsc_colocation", { id: this.#ids.take(`${id}-with-${addresses}`), ...colocation }),
      order("start", "promote", "Mandatory"),
      order("stop", "demote", "Optional"),
    );
  }

  #addPriorities(id: string, members: readonly Member[]): void {
    // A negative score bans a node, while keepalived's priority never falls below 1. So all scores are raised until no
    // combination of weights takes one below 1.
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

  /**
   * Adds the location rule for a tracked check. `place` restricts the rule to one member's node, and is empty for all.
   */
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
