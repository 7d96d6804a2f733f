// Schema of an operator action, a reload, a veto or an unrecorded monitor for one resource instance.

import type { Static } from "typebox";
import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { id, onlyTrue } from "../../services/wire/fields.ts";

/** The instance is not monitored during an action, so the action must be bounded. */
export const MAX_AGENT_REQUEST_MS = 60 * 60_000;

/** The most nodes that a request may name, including remote nodes. */
const MAX_NODES = 4_096;

export const agentRequestSchema = closed({
  /** Id of a primitive. */
  resource: id,
  call: Type.Union([
    closed({ verb: Type.Literal("action"), action: id }),
    /** The text of its outcome is `stopped`, `running` or `promoted`. */
    closed({ verb: Type.Literal("monitor") }),
    closed({ verb: Type.Literal("reload") }),
    closed({ verb: Type.Literal("veto"), target: Type.Optional(id), isPreview: onlyTrue }),
    closed({
      verb: Type.Literal("veto-stop"),
      nodes: Type.Immutable(Type.Array(id, { minItems: 1, maxItems: MAX_NODES })),
    }),
  ]),
  /** Includes the wait behind other calls of the instance. */
  timeoutMs: Type.Integer({ minimum: 1, maximum: MAX_AGENT_REQUEST_MS }),
});
export type PeerAgentRequest = Static<typeof agentRequestSchema>;
