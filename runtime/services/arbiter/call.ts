// Translates the kernel's arbiter calls into plugin calls.

import type { KernelEffect } from "../../kernel/messages.ts";
import type { PluginCall } from "../calls.ts";

export function toPluginCall(effect: Extract<KernelEffect, { type: "arbiter-call" }>): PluginCall<"arbiter"> {
  const { id, call, timeoutMs } = effect;
  return { type: "plugin-call", kind: "arbiter", call: { ...call, id, timeoutMs } };
}
