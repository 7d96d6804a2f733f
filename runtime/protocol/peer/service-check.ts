// Schemas of the checks by which a drill sees a service answer at its virtual IP.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";

/** Covers one retransmission of a connection request. */
export const CHECK_TIMEOUT_MS = 2_000;
export const MAX_CHECKS = 8;
export const PROTOCOLS = ["http", "https", "postgresql", "redis", "mysql", "tcp"] as const;

const word = Type.String({ maxLength: 2_048, pattern: "^[!-~]+$" });
const port = Type.Integer({ minimum: 1, maximum: 65_535 });

/** `host` and `path` are for HTTP. The host is never resolved. */
const checkSchema = closed({ protocol: Type.Enum(PROTOCOLS), address: word, port, host: word, path: word });
export type ServiceCheck = Type.Static<typeof checkSchema>;

/** `silent`: no answer in that protocol. The text has none of the content. */
const answerSchema = closed({ state: Type.Enum(["serving", "failing", "silent"]), text: Type.String() });
export type Answer = Type.Static<typeof answerSchema>;

/** `isExact`: it is bound to the address, not to a wildcard. */
const listenerSchema = closed({ port, isExact: Type.Boolean(), program: Type.String(), cgroup: Type.String() });
export type PortListener = Type.Static<typeof listenerSchema>;

/** With `listenersAt`, the node also lists what listens on its own machine at that address. */
export const checkRequest = {
  checks: Type.Array(checkSchema, { maxItems: MAX_CHECKS }),
  listenersAt: Type.Optional(word),
};
export const checkResponse = { answers: Type.Array(answerSchema), listeners: Type.Array(listenerSchema) };
