// Runs the arbiter plugin of a test cluster. Every node can reach its server, even an isolated one.

import type { ArbiterCall, ArbiterOutcome } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import type { SimEnvironment } from "../sim/environment.ts";
import type { ClusterArbiter } from "./types.ts";
import type { VirtualCalls } from "./virtual-call.ts";

export function pluginArbiter(
  calls: VirtualCalls,
  { arbiter, world }: ClusterArbiter,
  params: Readonly<Record<string, unknown>>,
): NonNullable<SimEnvironment["arbiter"]> {
  const { spec } = arbiter;
  const fake = world();
  const state = new Map<string, string>();
  return {
    perform(_node, call, timeoutMs, answer) {
      calls.begin({
        context: { ...fake.context(params), resource: "arbiter" },
        invoke: async (ctx) => {
          if (call.verb === "read") return await spec.read(ctx);
          const { text, expectedTag } = call;
          return await spec.replace({ text, ...given({ expectedTag }) }, ctx);
        },
        timeoutMs,
        state,
        onCapabilityCall: () => undefined,
        ended: (result) => answer("error" in result ? failure(result) : outcomeOf(call, result.answer)),
      });
    },
  };
}

function failure({ error, late }: { readonly error: unknown; readonly late: boolean }): ArbiterOutcome {
  return { outcome: late ? "timeout" : "error", reason: error instanceof Error ? error.message : String(error) };
}

function outcomeOf({ verb }: ArbiterCall, answer: unknown): ArbiterOutcome {
  if (verb === "read" && answer === undefined) return { outcome: "absent" };
  if (verb === "replace" && (answer === "replaced" || answer === "conflict")) return { outcome: answer };
  if (verb === "read" && typeof answer === "object" && answer !== null && "text" in answer && "tag" in answer)
    return { outcome: "read", text: String(answer.text), tag: String(answer.tag) };
  return { outcome: "error", reason: `The arbiter answered ${JSON.stringify(answer)} to ${verb}.` };
}
