// Runs a plugin version beside the installed one on all nodes before the cluster switches to it.
//
// A request's `purpose` selects a narrower test than that of an update: see `ProofRequest` in
// runtime/plugin-host/trust/types.ts.

import { setTimeout as sleep } from "node:timers/promises";
import type { LockedPlugin, PluginVersion } from "../../model/records/plugin-lock.ts";
import { refused } from "../../os/errors.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import type { Connection } from "../connection.ts";
import { queryReport } from "../session.ts";

/** The limit for a trial, in addition to the period in which both versions are compared (`shadowMs`). */
export const TRIAL_TIMEOUT_MS = 120_000;

/**
 * How long to wait for all nodes to switch. A node fetches and compares a version first, and retries every few seconds.
 */
const ACTIVATION_TIMEOUT_MS = 60_000;
const ACTIVATION_POLL_MS = 200;

export type Trial = ApiResult<"plugin-prove">;
type PluginName = Pick<LockedPlugin, "kind" | "name">;

export function runTrial(
  connection: Connection,
  { kind, name }: PluginName,
  { sha512, signatures = [] }: PluginVersion,
  mode: Pick<ApiParams<"plugin-prove">, "shadowMs" | "purpose">,
): Promise<Trial> {
  const request = { kind, name, sha512, signatures: [...signatures], ...mode };
  return connection.call("plugin-prove", request, { timeoutMs: mode.shadowMs + TRIAL_TIMEOUT_MS });
}

export function refuseFailed(trial: Trial): void {
  if (!trial.good) throw refused("plugin-unproven", formatFailure(trial));
}

export function formatFailure({ text, nodes }: Trial): string {
  const against = nodes.filter(({ state }) => state === "refused" || state === "silent");
  return `Nothing was changed: ${against.length === 0 ? text : against.map((result) => `On ${result.node}: ${result.text}`).join(" ")}`;
}

/**
 * Tests a new plugin on all nodes, because it may replace a plugin of the same name from a node's configuration file. A
 * node that does not respond is no obstacle: it runs the same test before it switches.
 */
export async function checkAddition(connection: Connection, plugin: PluginName, version: PluginVersion): Promise<void> {
  const trial = await runTrial(connection, plugin, version, { shadowMs: 0, purpose: "add" });
  const nodes = trial.nodes.filter(({ state }) => state === "refused");
  // A silent node alone makes `good` false. So if a node was silent, fail only if another has refused.
  if (nodes.length > 0 || !trial.nodes.some(({ state }) => state === "silent")) refuseFailed({ ...trial, nodes });
}

/** Resolves to the reason if the previous version fails the test. */
export async function checkRollback(connection: Connection, plugin: LockedPlugin): Promise<string | undefined> {
  if (plugin.previous === undefined) return undefined;
  const trial = await runTrial(connection, plugin, plugin.previous, { shadowMs: 0, purpose: "rollback" });
  return trial.good ? undefined : formatFailure(trial);
}

/**
 * Waits until each member has switched to this version. Before that, a start with a new parameter could reach the
 * version that lacks it.
 */
export async function requireActive(connection: Connection, plugin: PluginName, version: PluginVersion): Promise<void> {
  if (version.grants === undefined) return;

  const endMs = performance.now() + ACTIVATION_TIMEOUT_MS;
  for (;;) {
    const { good, text, nodes } = await runTrial(connection, plugin, version, { shadowMs: 0, purpose: "active" });
    if (good) return;

    if (performance.now() >= endMs) {
      const others = nodes
        .filter(({ state }) => state !== "absent")
        .map((result) => `On ${result.node}: ${result.text}`);
      const details = [`On ${connection.hello.node}: ${text}`, ...others];
      throw refused("plugin-unproven", `Not all nodes use the cluster's version of ${plugin.name}.`, details);
    }
    await sleep(ACTIVATION_POLL_MS);
  }
}

/** Whether a node that missed the trial is a member now. */
export async function hasNewMembers(connection: Connection, { nodes }: Trial): Promise<boolean> {
  const absent = nodes.filter(({ state }) => state === "absent").map(({ node }) => node);
  if (absent.length === 0) return false;
  const report = await queryReport(connection);
  const members = report.standing?.view.members.map(({ id }) => id) ?? [];
  return report.nodes.some(({ id, name }) => members.includes(id) && absent.includes(name));
}

export function forceWarning(kind: string): string {
  if (kind === "fence-device")
    return 'Warning: --force overrides the test. With a wrong driver, a failed node is not fenced, or counts as off while it runs. Check it with "systole fencing".';
  if (kind !== "resource-agent") return "Warning: --force overrides the test. Calls of this version may fail.";
  return "Warning: --force overrides the test. This version has to stop what runs now, with the parameters of its start, and a node whose stop fails is fenced.";
}
