// Decides whether commits wait for a standby, and builds the setting `synchronous_standby_names` for that.

import type { Ctx } from "./parameters.ts";
import { acksOf, MANAGED_MARK, type Reading } from "./reading.ts";
import { linesOf, type Settings } from "./settings.ts";

/** The values of the parameter `synchronous`, and `manual` for the administrator's `synchronous_standby_names`. */
export type SynchronousMode = "on" | "preferred" | "off" | "manual";

export function synchronousMode({ params }: Ctx, { hasManualNames }: Reading): SynchronousMode {
  return params.synchronous ?? (hasManualNames ? "manual" : "preferred");
}

/** Whether the agent makes commits wait. `hasReceiver`: a standby would confirm them. */
export function waitsFor(mode: SynchronousMode, hasReceiver: boolean): boolean {
  return mode === "on" || (mode === "preferred" && hasReceiver);
}

/**
 * With `waits`, commits wait for any one node. The list has all nodes, whatever their health, so no commit can slip
 * through while it changes. Without `waits` and the parameter, only a value that the agent has written is removed.
 */
export async function synchronousSettings(ctx: Ctx, waits: boolean): Promise<Settings> {
  if (waits) {
    const names = (await ctx.cluster.nodes()).map(({ name }) => `"${name}"`);
    return { synchronous_standby_names: `ANY 1 (${[MANAGED_MARK, ...names].join(", ")})` };
  }
  return ctx.params.synchronous === undefined ? await idleSettings(ctx) : { synchronous_standby_names: "" };
}

/**
 * The settings of a standby, and of a primary that has stopped cleanly. Unless `synchronous` is `on`, they remove the
 * agent's value, which would block the commits of a server that is started or promoted by hand.
 */
export async function idleSettings(ctx: Ctx): Promise<Settings> {
  if (ctx.params.synchronous === "on") return {};
  const isManaged = (await linesOf(ctx)).some((line) => line.includes(MANAGED_MARK));
  return isManaged ? { synchronous_standby_names: undefined } : {};
}

/** The settings of a new primary, to which no standby is connected yet. */
export function firstSettings(ctx: Ctx): Promise<Settings> {
  return synchronousSettings(ctx, ctx.params.synchronous === "on");
}

/** How many standbys a commit waits for with those settings. `standbyNames`: the server's value before them. */
export function firstAcks({ params }: Ctx, standbyNames: string): number {
  if (params.synchronous !== undefined) return Number(params.synchronous === "on");
  return standbyNames.includes(MANAGED_MARK) ? 0 : acksOf(standbyNames);
}
