// Operator actions and vetoes on their way to the node where the instance runs. Kernel and services do not see these messages.

import type { Static } from "typebox";
import * as Type from "typebox";
import { id } from "./kernel.ts";
import { requestOutcomeSchema } from "./services.ts";

/** No monitor of the instance runs during an action, so it must not take for ever. */
export const MAX_AGENT_REQUEST_MS = 60 * 60_000;

const closed = { additionalProperties: false } as const;
const request = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });

export const agentQuestionSchema = Type.Object(
  {
    /** Id of a primitive. */
    resource: id,
    call: Type.Union([
      Type.Object({ verb: Type.Literal("action"), action: id }, closed),
      Type.Object(
        { verb: Type.Literal("veto"), target: Type.Optional(id), isPreview: Type.Optional(Type.Literal(true)) },
        closed,
      ),
    ]),
    /** Includes the wait behind other calls of the instance. */
    timeoutMs: Type.Integer({ minimum: 1, maximum: MAX_AGENT_REQUEST_MS }),
  },
  closed,
);
export type AgentQuestion = Static<typeof agentQuestionSchema>;

export const agentMessageSchemas = [
  Type.Object({ type: Type.Literal("agent-wanted"), request, question: agentQuestionSchema }, closed),
  Type.Object({ type: Type.Literal("agent-given"), request, outcome: requestOutcomeSchema }, closed),
] as const;
export type AgentMessage = Static<(typeof agentMessageSchemas)[number]>;
