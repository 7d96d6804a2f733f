// Reads the watchdog fencing configuration: whether it is enabled, the timeout after which a lost node counts as
// fenced, and which nodes have promised a reset.

import type { Element } from "../kernel/cib/element.ts";
import type { CibEdit } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { cachedPerConfiguration, configurationAt } from "./cib/configuration.ts";
import { lastWritten, type Moment, momentAt } from "./cib/moment.ts";
import { propertiesIn } from "./cib/properties.ts";
import { fenceDevicesOf, hasServicesIn, isDisabled, readParameters } from "./cib/resources.ts";
import { configuredNode, configuredNodes, findConfiguredNode, nodeAttributePath } from "./cib/sections.ts";
import { nodeRecord, nodeRecordEdits, WATCHDOG_PROMISE } from "./records/node-records.ts";

/** The type of the fence device that represents the watchdogs of all nodes. */
export const WATCHDOG = "systole:watchdog";
/** The id of the fence device if only the property `stonith-watchdog-timeout` is set, as in Pacemaker. */
export const IMPLICIT_WATCHDOG = "watchdog";
/** Pacemaker's agent that only names the nodes which the property applies to. */
export const PACEMAKER_WATCHDOG = "fence_watchdog";
const DEFAULT_MS = 15_000;

/** With these values of no-quorum-policy, a node without quorum stops its services by itself. */
const STOPPING_POLICIES = ["stop", "fence"];

export interface WatchdogUse {
  /** The time after which a lost node counts as fenced. */
  readonly totalMs: number;
  /** The property is negative: a node with a slow watchdog promises a longer time than `totalMs`. */
  readonly isDerived: boolean;
  /** The shared SBD disk, if any. */
  readonly disk?: string;
  /** Why this configuration cannot use watchdogs. */
  readonly objection?: { readonly cause: string; readonly fix: string };
}

/** True if there is a primitive other than a fence device. */
export function hasServices(cib: Element): boolean {
  // The class of a resource does not depend on the time.
  return hasServicesIn(configurationAt(cib, momentAt(0)));
}

/** Undefined if watchdog fencing is not configured. */
export function watchdogUse(cib: Element, moment: Moment = lastWritten(cib)): WatchdogUse | undefined {
  return useIn(configurationAt(cib, moment));
}

const useIn = cachedPerConfiguration((configuration): WatchdogUse | undefined => {
  const { fencingEnabled, watchdogTimeoutMs, watchdogsFence, noQuorumPolicy } = propertiesIn(configuration);
  const device = fenceDevicesOf(configuration).find(
    (one) => one.config.attributes["type"] === WATCHDOG && !isDisabled(one),
  );
  if (!fencingEnabled || (device === undefined && watchdogTimeoutMs === 0 && !watchdogsFence)) return undefined;

  const disk = device && readParameters(device, configuration.input).get("disk");
  const isDerived = watchdogsFence && watchdogTimeoutMs === 0;
  const use = { totalMs: watchdogTimeoutMs > 0 ? watchdogTimeoutMs : DEFAULT_MS, isDerived, ...given({ disk }) };
  if (STOPPING_POLICIES.includes(noQuorumPolicy)) return use;
  const cause = `Watchdog fencing does not work while no-quorum-policy is ${noQuorumPolicy}, because services then keep running without quorum.`;
  return { ...use, objection: { cause, fix: "Set it to stop." } };
});

/**
 * A node's promise that its watchdog resets it within `totalMs`. It is stored as a permanent node attribute
 * (records/node-records.ts).
 */
export interface WatchdogPromise {
  readonly totalMs: number;
  /** The SBD disk on which it also obeys a fence message, and only that while the other nodes are unreachable. */
  readonly disk?: string;
}

export function promiseOfNode(cib: Element, id: string): WatchdogPromise | undefined {
  const text = nodeRecord(cib, id, WATCHDOG_PROMISE) ?? "";
  const totalMs = Number.parseInt(text, 10);
  const [, disk] = /^\d+ (.+)$/.exec(text) ?? [];
  return totalMs > 0 ? { totalMs, ...given({ disk }) } : undefined;
}

export function promiseByName(cib: Element, name: string): WatchdogPromise | undefined {
  const node = findConfiguredNode(cib, name);
  return node && promiseOfNode(cib, node.attributes["id"] ?? "");
}

/** The time after which every lost node counts as fenced. */
export function longestWaitMs(cib: Element, { totalMs, isDerived }: WatchdogUse): number {
  const nodes = isDerived ? configuredNodes(cib) : [];
  return Math.max(totalMs, ...nodes.map(({ attributes: { id = "" } }) => promiseOfNode(cib, id)?.totalMs ?? 0));
}

export function isSamePromise(one: WatchdogPromise | undefined, other: WatchdogPromise | undefined): boolean {
  return one?.totalMs === other?.totalMs && one?.disk === other?.disk;
}

/** Part of the id of each request in which a node changes its own promise. services/guard.ts recognises it by this. */
export const OWN_REQUEST = ":watchdog:";

/** Explains that a node cannot be fenced by its watchdog. */
export function formatUnarmed(name: string): string {
  return `${name} has no watchdog that would reset it, or had none when it was last online. "systole status" on ${name} says why.`;
}

/** Records or removes a node's promise. No edits if the node is not in the CIB. */
export function promiseEdits(cib: Element, id: string, promise: WatchdogPromise | undefined): readonly CibEdit[] {
  if (promise === undefined) return nodeRecordEdits(cib, id, WATCHDOG_PROMISE, undefined);
  if (configuredNode(cib, id) === undefined) return [];
  const set = `${WATCHDOG_PROMISE}-${id}`;
  const path = nodeAttributePath(id, set, `${set}-timeout`);
  const value = `${promise.totalMs}${promise.disk === undefined ? "" : ` ${promise.disk}`}`;
  return [{ edit: "set", path, attributes: { name: WATCHDOG_PROMISE, value } }];
}
