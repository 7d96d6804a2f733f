// The kernel of a simulated node: its configuration, its stored state, and a layer that tests only membership and the
// replicated CIB, several times faster than with services.

import { createKernel, type Kernel, type KernelConfig } from "../../../runtime/kernel/kernel.ts";
import type { KernelEffect, KernelInput } from "../../../runtime/kernel/messages.ts";
import { toPluginCall } from "../../../runtime/services/arbiter/call.ts";
import type { NodeEffect, NodeInput } from "../../../runtime/services/messages.ts";
import { eraRecords } from "../../../runtime/services/roster/eras.ts";
import { createValidator, quorumUnder } from "../../../runtime/services/validation.ts";
import type { SimNode } from "../../../runtime/sim/environment.ts";
import { quickHex } from "../../../runtime/sim/hashes.ts";
import { kernelCheckers } from "../checkers/all.ts";
import { membersMissing } from "../checkers/whole.ts";
import type { Computer } from "../computer.ts";
import type { Layer } from "../layer.ts";

/** Membership, quorum and CIB; no services. */
export const kernelLayer: Layer = {
  name: "kernel",
  createNode(_world, computer, _incarnation, initial) {
    const config = { self: computer.id, eras: eraRecords(() => []), ...kernelConfig(computer) };
    return new KernelAlone(createKernel(config, initial));
  },
  makeCheckers: () => kernelCheckers(membersMissing),
  whatIsMissing: membersMissing,
};

/** The kernel configuration, derived from the node's file as in production. */
export function kernelConfig(computer: Computer): Omit<KernelConfig, "self" | "eras"> {
  const settings = computer.settings.votes;
  return {
    quorum: (cib) => quorumUnder(cib, settings),
    hash: quickHex,
    validateConfiguration: createValidator(settings),
  };
}

/** The kernel in the place of the node machine. */
class KernelAlone implements SimNode {
  readonly #kernel: Kernel;

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  get chain() {
    return this.#kernel.chain;
  }

  get stored() {
    return this.#kernel.stored;
  }

  deadlineMs(): number | undefined {
    return this.#kernel.deadlineMs();
  }

  step(input: NodeInput, nowMs: number): NodeEffect[] {
    if (input.type === "shutdown") return [{ type: "leave" }];
    const mapped = kernelInput(input);
    return mapped === undefined ? [] : this.#kernel.step(mapped, nowMs).flatMap(nodeEffect);
  }
}

function kernelInput(input: NodeInput): KernelInput | undefined {
  switch (input.type) {
    case "message":
      return isKernelMessage(input.message) ? { type: "message", from: input.from, message: input.message } : undefined;
    case "view":
      return { type: "view", view: input.view };
    case "tick":
    case "persisted":
    case "persist-failed":
    case "change":
    case "start-override":
    case "wall-clock":
      return input;
    case "plugin-outcome":
      return input.kind === "arbiter" ? { type: "arbiter-outcome", id: input.id, outcome: input.outcome } : undefined;
    default:
      return undefined;
  }
}

type KernelInputMessage = Extract<KernelInput, { type: "message" }>["message"];

/** Without services, all messages are kernel messages. */
function isKernelMessage(message: Extract<NodeInput, { type: "message" }>["message"]): message is KernelInputMessage {
  return "view" in message;
}

function nodeEffect(effect: KernelEffect): NodeEffect[] {
  switch (effect.type) {
    case "answer":
      return [{ type: "change-answer", requestId: effect.requestId, outcome: effect.outcome }];
    case "arbiter-call":
      return [toPluginCall(effect)];
    case "cib":
      return [{ type: "cib", cib: effect.cib }];
    case "note":
      return [
        { type: "event", event: { epochMs: 0, kind: "note", code: effect.code, text: effect.text, severity: "info" } },
      ];
    case "self-terminate":
      return [{ type: "leave" }, { type: "exit", code: 74, text: effect.text }];
    default:
      return [effect];
  }
}
