// Runs the arbiter plugin of a test cluster. Every node can reach its server, even an isolated one.

import { filledParameters } from "../../sdk/testing/parameters.ts";
import type { ArbiterCall, ArbiterOutcome } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import type { SimEnvironment } from "../sim/environment.ts";
import type { ClusterArbiter } from "./types.ts";
import type { VirtualCalls } from "./virtual-call.ts";

export function pluginArbiter(
  calls: VirtualCalls,
  { arbiter, parameters, world }: ClusterArbiter,
): NonNullable<SimEnvironment["arbiter"]> {
  const { spec } = arbiter;
  const params = filledParameters(spec.parameters, parameters ?? {});
  const fake = world();
  const state = new Map<string, string>();

  return {
    perform(_node, call, timeoutMs, response) {
      calls.begin({
        context: { ...fake.context(params), resource: "arbiter" },
        invoke: async (ctx) => {
          if (call.verb === "read") return await spec.read(ctx);
          const { text, expectedTag } = call;
          return await spec.replace({ text, ...given({ expectedTag }) }, ctx);
        },
        timeoutMs,
        state,
        ended: (result) => response("error" in result ? failure(result) : outcomeOf(call, result.answer)),
      });
    },
  };
}

function failure({ error, late }: { readonly error: unknown; readonly late: boolean }): ArbiterOutcome {
  return { outcome: late ? "timeout" : "error", reason: error instanceof Error ? error.message : String(error) };
}

function outcomeOf({ verb }: ArbiterCall, response: unknown): ArbiterOutcome {
  if (verb === "read" && response === undefined) return { outcome: "absent" };
  if (verb === "replace" && (response === "replaced" || response === "conflict")) return { outcome: response };
  if (verb === "read" && typeof response === "object" && response !== null && "text" in response && "tag" in response)
    return { outcome: "read", text: String(response.text), tag: String(response.tag) };
  return { outcome: "error", reason: `The arbiter answered ${JSON.stringify(response)} to ${verb}.` };
}
