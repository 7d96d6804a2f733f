// Extracts the facts that earlier releases send or store only as sentences. Those sentences are released, so they must
// not change, even where this release still writes them. A client can meet a node of any release, as in the `stop` that
// follows an installation, so a function here stays after its release has ceased to be supported as a member.
//
// The layers below cannot import this file: test/tidy/display-texts.ts lists the released texts that they read.

import { given } from "../kernel/objects.ts";
import { FEATURES } from "../kernel/release.ts";
import type { ClusterEvent } from "../services/messages.ts";
import type { EventQuery } from "./peer/events.ts";

const EVENT_TEXTS = new Map([
  ["departed", "is no longer a member"],
  ["fenced", " is off: "],
]);

/** The query as a node of this feature level accepts it. An older one may also return events with other codes. */
export function eventQueryFor(featureLevel: number | undefined, query: EventQuery): EventQuery {
  const { code, ...rest } = query;
  if (code === undefined || (featureLevel ?? 0) >= FEATURES.eventsByCode) return query;
  return { ...given({ text: EVENT_TEXTS.get(code) }), ...rest };
}

/** Plugin events that are not about a version. */
const OTHER_PLUGIN_EVENTS = new Set(["plugin-signature", "plugin-ended", "plugin-hangs", "plugin-excess"]);

/**
 * Whether an event, from a node of this feature level, is about a version of the plugin. An older node names the plugin
 * only in the text.
 */
export function isAboutVersionOf(plugin: string, event: ClusterEvent, featureLevel: number | undefined): boolean {
  if ((featureLevel ?? 0) >= FEATURES.pluginOfEvent) return event.plugin === plugin;
  return event.kind === "plugin" && !OTHER_PLUGIN_EVENTS.has(event.code) && event.text.includes(plugin);
}

/** Whether the reason for a missing quorum advises disaster recovery. 0.1.0 sends no `advisesRecovery`. */
export function advisesRecoveryByText(reason: string): boolean {
  return reason.includes("systole cib recover --accept-loss");
}

/** The sentence about what a cleanup has not probed again. 0.1.0 sends no `skipped`. */
export function skippedByText(text: string): readonly string[] {
  return /Not probed again.*/.exec(text) ?? [];
}

/** Whether a pair has a tie breaker, by the text of the problem `two-nodes`. A report of 0.1.0 has no `quorum`. */
export function hasTieBreakerByText(text: string): boolean {
  return text.startsWith("With the tie breaker");
}

/** For the error `request-invalid`: true if the node's schema rejected the parameters, and not the method's handler. */
export function failsSchemaByText(message: string, method: string): boolean {
  return message.startsWith(`The request "${method}" is not valid`);
}

/** The entry of `fencingProblems` which says that the device has reported a running node as off. */
export function distrustByText(fencingProblems: readonly string[], device: string): string | undefined {
  return fencingProblems.find((text) => text.startsWith(`${device} reported `) && text.includes(" as off, but "));
}

/** Whether one of `alertProblems` is due to this problem of a plugin. */
export function isQuotedByText(alertProblems: readonly string[], problem = ""): boolean {
  return problem !== "" && alertProblems.some((text) => text.includes(problem));
}

/** Whether an instance's report says that its reload has failed. Unlike the history, the report survives a cleanup. */
export function hasFailedReloadByText({ degraded = "" }: { readonly degraded?: string }): boolean {
  return degraded.startsWith("Reload failed, and the service keeps running");
}

/** Why an instance with this `degraded` would not survive a restart, if so. */
export function unstartableByText(degraded: string): string | undefined {
  return degraded.split("It cannot be started here again:")[1]?.trim();
}

/** The stored history has a change's `--reason` only in its text: `REASON (SUMMARY.)`, or else the summary alone. */
export function operatorReason(why: string): string | undefined {
  return /^(.+) \((?:[^()]|\([^()]*\))*\.\)$/s.exec(why)?.[1];
}
