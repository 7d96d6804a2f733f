// Stores the role of a promotable daemon in `ctx.state`. A monitor reports the stored role when the daemon is too busy
// to say which role it has.

import type { AnyDaemonSpec, DaemonContext } from "./spec.ts";

/** The key in `ctx.state`. It is present while the daemon is promoted. */
const ROLE_KEY = "daemon:promoted";

export async function lastRole(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<"running" | "promoted"> {
  return spec.promotion !== undefined && (await ctx.state.get(ROLE_KEY)) !== undefined ? "promoted" : "running";
}

export async function noteRole(ctx: DaemonContext, role: "running" | "promoted" | "stopped"): Promise<void> {
  await (role === "promoted" ? ctx.state.set(ROLE_KEY, "true") : ctx.state.remove(ROLE_KEY));
}

/** Wraps `promote` and `demote` so that each stores the new role when it has succeeded. */
export function withRoleNotes(promotion: NonNullable<AnyDaemonSpec["promotion"]>): AnyDaemonSpec["promotion"] {
  return {
    ...promotion,
    async promote(ctx: DaemonContext) {
      await promotion.promote(ctx);
      await noteRole(ctx, "promoted");
    },
    async demote(ctx: DaemonContext) {
      await promotion.demote(ctx);
      await noteRole(ctx, "running");
    },
  };
}
