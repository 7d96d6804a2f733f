// Tells why a resource was stopped although it had not failed, by the last change that the cluster was still acting on.
// The node that runs the stop decides this from its own CIB, so it works under a coordinator of any release.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { configSection } from "../../model/cib/sections.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { CARRIER_PREFIX } from "../../model/records/carrier.ts";
import { differsOnlyInRecords } from "../../model/records/safety-state.ts";
import { transientPairs } from "../attributes/edits.ts";

/** A change has had its effect once no operation has run for this long. */
const SETTLED_MS = 10_000;
/** Transient attributes by which an operator moves resources. */
const REQUESTS: ReadonlySet<string> = new Set(["shutdown", "standby", "maintenance"]);

export interface Trigger {
  readonly epochMs: number;
  readonly isPlanned: boolean;
  /** Completes "after ...". */
  readonly text: string;
}

export class Triggers {
  #cib: Element | undefined;
  #trigger: Trigger | undefined;
  /** Operations have followed the trigger without a pause until then. */
  #activeEpochMs = 0;

  set(trigger: Trigger): void {
    this.#trigger = trigger;
    this.#activeEpochMs = trigger.epochMs;
  }

  cibChanged(cib: Element, epochMs: number): void {
    const before = this.#cib;
    this.#cib = cib;
    if (before === undefined || before === cib) return;

    const earlier = new Map(nodeStates(before).map((state) => [state.attributes["id"], state]));
    for (const state of nodeStates(cib)) {
      const was = earlier.get(state.attributes["id"]);
      const trigger = returnTrigger(was, state) ?? attributeTrigger(before, cib, was, state);
      if (trigger !== undefined) this.set({ ...trigger, epochMs });
    }
    const isSame = childNamed(before, "configuration") === childNamed(cib, "configuration");
    if (!isSame && !differsOnlyInRecords(before, cib))
      this.set({ epochMs, isPlanned: true, text: "a change of the configuration" });
  }

  /**
   * The trigger of an operation that began at this time. Undefined if nothing had changed, as when a date rule applies.
   */
  of(startEpochMs: number): Trigger | undefined {
    const isSettled = (): boolean => startEpochMs - this.#activeEpochMs > SETTLED_MS;
    if (this.#trigger === undefined || !isSettled()) return this.#trigger;

    for (const { beginMs, endMs } of operationsOf(this.#cib))
      if (beginMs - this.#activeEpochMs <= SETTLED_MS) this.#activeEpochMs = Math.max(this.#activeEpochMs, endMs);
    if (isSettled()) this.#trigger = undefined;
    return this.#trigger;
  }
}

function nodeStates(cib: Element | undefined): readonly Element[] {
  return childrenNamed(childNamed(cib, "status"), "node_state");
}

/** The view tells when a member returns. */
function returnTrigger(earlier: Element | undefined, { attributes }: Element): Omit<Trigger, "epochMs"> | undefined {
  const isBack = attributes["in_ccm"] === "true" && earlier?.attributes["in_ccm"] !== "true";
  return isBack && attributes["remote_node"] === "true" ? { isPlanned: true, text: "the return of a node" } : undefined;
}

function attributeTrigger(
  before: Element,
  cib: Element,
  earlier: Element | undefined,
  state: Element,
): Omit<Trigger, "epochMs"> | undefined {
  const { id = "", uname, in_ccm: isMember } = state.attributes;
  const isSame = childNamed(earlier, "transient_attributes") === childNamed(state, "transient_attributes");
  if (isSame || isMember !== "true") return undefined;

  const was = valuesOf(before, id);
  const is = valuesOf(cib, id);
  const changed = [...new Set([...was.keys(), ...is.keys()])].filter((name) => was.get(name) !== is.get(name));
  const isRequest = (name: string): boolean => REQUESTS.has(name) || (name.startsWith("fail-count-") && !is.has(name));
  const isPlanned = changed.some(isRequest);
  const name = changed.find((one) => (isPlanned ? isRequest(one) : decidesPlacement(cib, one)));
  return name === undefined ? undefined : { isPlanned, text: `a change of the attribute ${name} on ${uname}` };
}

function valuesOf(cib: Element, nodeId: string): Map<string, string | undefined> {
  return new Map(transientPairs(cib, nodeId).map(({ attributes }) => [attributes["name"] ?? "", attributes["value"]]));
}

const ruleAttributes = new WeakMap<Element, ReadonlySet<string>>();

/** Promotion scores do not count: agents change them during every planned switchover. */
function decidesPlacement(cib: Element, name: string): boolean {
  if (name.startsWith("#health") || name.startsWith(CARRIER_PREFIX)) return true;
  const constraints = configSection(cib, "constraints");
  if (constraints === undefined) return false;
  const used = ruleAttributes.get(constraints) ?? new Set(attributesIn(constraints));
  ruleAttributes.set(constraints, used);
  return used.has(name);
}

function attributesIn({ attributes, children }: Element): string[] {
  const own = [attributes["attribute"], attributes["score-attribute"]].filter((name) => name !== undefined);
  return [...own, ...children.flatMap(attributesIn)];
}

/** The recorded operations but recurring ones, by their start. */
function operationsOf(cib: Element | undefined): { readonly beginMs: number; readonly endMs: number }[] {
  const entries = nodeStates(cib).flatMap((state) => historiesOf(state).flatMap(({ children }) => children));
  return entries
    .filter(({ attributes }) => attributes["interval"] === "0")
    .map(({ attributes }) => {
      const beginMs = 1_000 * Number(attributes["last-rc-change"] ?? 0);
      return { beginMs, endMs: beginMs + Number(attributes["exec-time"] ?? 0) };
    })
    .sort((one, other) => one.beginMs - other.beginMs);
}
