// Parses the declared timeouts of a plugin, and checks in virtual time that a call keeps them.

import type { CallResult } from "./caller.ts";
import { formatCall } from "./capability-call.ts";
import { recordEvidence } from "./evidence.ts";
import { type PluginFunction, Violation } from "./finding.ts";

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, m: 60_000, min: 60_000, h: 3_600_000 };
/** Without a declared timeout the configuration decides, so the kit only checks that the call ends. */
const UNDECLARED_MS = 600_000;

/** A bare number is seconds. */
export function timeoutMsOf(declared: string | undefined): number {
  const [, amount, unit = ""] = /^([\d.]+)\s*([a-z]*)$/.exec(declared ?? "") ?? [];
  return Number(amount) > 0 ? Number(amount) * (UNITS_MS[unit] ?? 1_000) : UNDECLARED_MS;
}

/** Completes "`stop` ..." for a call that has timed out. */
export function formatTimeout({ call }: CallResult, declared: string | undefined): string {
  const last = call.requests.at(-1);
  const limit = declared === undefined ? `${UNDECLARED_MS / 60_000} minutes` : `its timeout of ${declared}`;
  return `had not ended after ${limit}${last === undefined ? "" : `; its last request was \`${formatCall(last)}\``}`;
}

/** Throws Violation if the call exceeds its declared timeout. */
export async function checkTimeout(
  name: string,
  work: PluginFunction,
  declared: string | undefined,
  call: (options: { readonly timeoutMs: number }) => Promise<CallResult>,
): Promise<void> {
  if (declared === undefined) return;
  const result = await call({ timeoutMs: timeoutMsOf(declared) });
  recordEvidence("ends-in-time");
  if (!result.call.timedOut) return;
  const trace = result.call.requests.at(-1)?.trace;
  throw new Violation("ends-in-time", `\`${name}\` ${formatTimeout(result, declared)}`, trace, work);
}
