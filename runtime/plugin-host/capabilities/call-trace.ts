// Traces a plugin's capability calls and their results, for plugin authors.

import { isAgentError } from "../../../sdk/errors.ts";
import { errorText } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";

/** One use of `ctx`, redacted. */
export interface CapabilityCall {
  readonly resource: string;
  /** The capability's name without `ctx.`: `run`, `daemon.start`. */
  readonly name: string;
  readonly args: readonly unknown[];
  readonly tookMs: number;
  readonly result?: unknown;
  /** `denied`: a permission is missing. */
  readonly failure?: { readonly denied: boolean; readonly text: string };
  /** The plugin's call ended before the capability returned, and `failure` says so. */
  readonly cutOff?: true;
}

/**
 * The members that the trace hides. A key or a proxy's password may not be a secret parameter, and a certificate is
 * long.
 */
const HIDDEN_MEMBERS: ReadonlySet<string> = new Set([
  "key",
  "passphrase",
  "cert",
  "ca",
  "certificate",
  "handshake",
  "proxy",
]);

/** Maps all strings in a value, and hides TLS material and proxies. */
function mapTexts(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === "string") return change(value);
  if (Array.isArray(value)) return value.map((one) => mapTexts(one, change));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => [
      name,
      HIDDEN_MEMBERS.has(name) ? "(not shown)" : mapTexts(one, change),
    ]),
  );
}

/** Reports a capability call when it settles. `call`: the plugin call that made it. */
export type TraceCall = (name: string, args: readonly unknown[], response: Promise<unknown>, call: AbortSignal) => void;

export function createTracer(
  resource: string,
  redact: (text: string) => string,
  onCapabilityCall: (request: CapabilityCall) => void,
): TraceCall {
  return (name, args, response, call) => {
    const beganMs = performance.now();
    const notify = (outcome: Pick<CapabilityCall, "result" | "failure" | "cutOff">): void =>
      onCapabilityCall({
        resource,
        name,
        args: args
          .slice(0, args.findLastIndex((one) => one !== null && one !== undefined) + 1)
          .map((one) => mapTexts(one, redact)),
        tookMs: performance.now() - beganMs,
        ...outcome,
      });

    response.then(
      (result) => notify(result === undefined ? {} : { result: mapTexts(result, redact) }),
      (error: unknown) => {
        const denied = error instanceof PluginError || (isAgentError(error) && error.code === "privileges");
        notify({
          failure: { denied, text: redact(errorText(error)) },
          ...(call.aborted && !denied ? { cutOff: true } : {}),
        });
      },
    );
  };
}

/** Formats a value as source code. */
export function formatValue(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatValue).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "undefined";
  const members = Object.entries(value).map(
    ([name, one]) => `${/^[\w$]+$/.test(name) ? name : JSON.stringify(name)}: ${formatValue(one)}`,
  );
  return members.length === 0 ? "{}" : `{ ${members.join(", ")} }`;
}
