// Performs the node machine's plugin calls, and returns their outcomes as its inputs.

import type { CalledKind, PluginCall, PluginOutcome } from "../services/calls.ts";
import type { PluginHost } from "./types.ts";

/**
 * Performs a call, and returns its outcome. The reason is redacted, because it goes into the CIB, alerts and events.
 */
export async function outcomeOf<Kind extends CalledKind>(
  plugins: PluginHost,
  { kind, call }: PluginCall<Kind>,
  redact: (text: string) => string,
): Promise<PluginOutcome<Kind>> {
  const output = await plugins.call(kind, call, { mayDefer: true });
  const outcome =
    "reason" in output && typeof output.reason === "string" ? { ...output, reason: redact(output.reason) } : output;
  return { type: "plugin-outcome", kind, id: call.id, outcome };
}
