// Schemas and codecs of the messages between a remote node's daemon and its owner, the member that holds its
// connection. The messages of their state machines are in runtime/services/wire/link.ts. Those defined here are between
// the code around the machines.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { DaemonMessage, OwnerMessage } from "../../services/remote/contract.ts";
import { cibName, count, type Infer, id, message, text } from "../../services/wire/fields.ts";
import { daemonMessageSchemas, instance, ownerMessageSchemas } from "../../services/wire/link.ts";
import type { CborBounds } from "../cbor.ts";
import { createCodec } from "../codec.ts";
import { MAX_MESSAGE_BYTES } from "./frames.ts";
import { pairsSchema } from "./methods.ts";

/** The largest messages are the lists in `attached`, and pages of output. */
const BOUNDS: CborBounds = { maxBytes: MAX_MESSAGE_BYTES, maxDepth: 8, maxItems: 1_000_000 };

/**
 * What the daemon's plugin host needs to know without asking. Each is sent after `attached`, and again when it changes.
 */
const viewSchemas = [
  /**
   * `lock`: the plugin lock's properties for resource agents. `agents`: the plugins that resources use. This message
   * comes last, and the daemon may send requests after it.
   */
  message("plugins", { lock: pairsSchema, agents: Type.Array(cibName) }),
  message("own-attributes", { attributes: pairsSchema }),
  /** Precedes a call, unless the list is empty or unchanged on this link. */
  message("operation-parameters", { resource: cibName, names: Type.Array(cibName) }),
] as const;

const pluginEventSchema = message("event", {
  kind: Type.Enum(["plugin", "denied"]),
  code: id,
  text,
  severity: Type.Enum(["info", "warning", "error"]),
  resource: Type.Optional(instance),
});

/** In both directions. methods.ts has the schemas of `params` and `result`. */
const requestSchemas = [
  message("request", { id: count, method: id, params: Type.Unknown() }),
  message("response", { id: count, result: Type.Unknown() }),
  message("failure", { id: count, reason: text }),
] as const;

export type ViewMessage = Infer<(typeof viewSchemas)[number]>;
export type EventMessage = Infer<typeof pluginEventSchema>;
export type RequestMessage = Static<(typeof requestSchemas)[number]>;

export type FromOwner = OwnerMessage | ViewMessage;
export type FromDaemon = DaemonMessage | EventMessage;

export const ownerCodec = createCodec<FromOwner | RequestMessage>(
  [...ownerMessageSchemas, ...viewSchemas, ...requestSchemas],
  BOUNDS,
);

export const daemonCodec = createCodec<FromDaemon | RequestMessage>(
  [...daemonMessageSchemas, pluginEventSchema, ...requestSchemas],
  BOUNDS,
);
