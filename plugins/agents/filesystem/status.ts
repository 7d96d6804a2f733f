// Helpers for `stat`. They separate the kernel's errors from those that say nothing about a file, such as a denied
// permission of the plugin.

import { type InodeStatus, isAgentError, type StatusOptions, systemCalls } from "systole/sdk";
import type { Ctx } from "./manifest.ts";

/** For `catch`: the kernel's name of the error. Any other error is thrown again. */
export function systemCodeOf(error: unknown): string {
  if (isAgentError(error) && !error.denied && error.systemCode !== undefined) return error.systemCode;
  throw error;
}

/** Undefined for a file that is missing or cannot be examined. */
export async function statusOf(ctx: Ctx, path: string, options?: StatusOptions): Promise<InodeStatus | undefined> {
  const status = await systemCalls(ctx).status(path, options).catch(systemCodeOf);
  return typeof status === "object" ? status : undefined;
}
