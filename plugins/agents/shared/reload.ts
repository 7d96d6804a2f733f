// The function `reload` of a database's agent.

import { AgentError, type ResourceReport, type ResourceState } from "systole/sdk";

/** The changed settings that a reload has not applied, by name. */
export interface Unapplied {
  readonly needRestart: readonly string[];
  /** The agent sets them when it starts the server. */
  readonly overridden: readonly string[];
}

/** The message of an instance that waits, or gets a copy of its data. */
const NOT_RUNNING = "Its server does not run now, and reads its files when it starts.";

function describe({ needRestart, overridden }: Unapplied): string {
  return [
    ...(needRestart.length === 0 ? [] : [`Not applied until a restart: ${needRestart.join(", ")}.`]),
    ...(overridden.length === 0 ? [] : [`Not applied, because the agent sets them: ${overridden.join(", ")}.`]),
  ].join(" ");
}

/**
 * At an operator's request, `reread` applies the server's files; it resolves with undefined if no server runs. Changed
 * parameters concern only the agent, so they are merely tried with a monitor.
 */
export function reloading<Ctx>(
  monitor: (ctx: Ctx) => Promise<ResourceState | ResourceReport>,
  reread: (ctx: Ctx) => Promise<Unapplied | undefined>,
) {
  return async (ctx: Ctx, cause?: { readonly isRequested: boolean }): Promise<string> => {
    if (cause?.isRequested === true) {
      const unapplied = await reread(ctx);
      return unapplied === undefined ? NOT_RUNNING : describe(unapplied);
    }

    const seen = await monitor(ctx);
    if (typeof seen === "object" && "failed" in seen)
      throw new AgentError("generic", `With the new parameters, its monitor fails: ${seen.failed}`);
    return "";
  };
}
