// Schemas of the messages from a guest, which is the process that runs a plugin. All input is untrusted: any other line
// gets the guest killed. wire.ts describes the protocol, and session.ts checks its state.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/compile";
import { closed } from "../../model/values/schema.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { MAGIC, PROTOCOL_VERSION } from "./wire.ts";

const id = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });
const version = { jsonrpc: Type.Literal("2.0") };

const readySchema = closed({
  ...version,
  method: Type.Literal("ready"),
  params: closed({
    magic: Type.Literal(MAGIC),
    protocol: Type.Literal(PROTOCOL_VERSION),
    runtime: Type.String({ maxLength: 100 }),
  }),
});

/** A capability request. Its arguments are checked in host-calls.ts. */
const requestSchema = closed({
  ...version,
  id,
  method: Type.String({ maxLength: 40 }),
  params: closed({ call: id, arguments: Type.Array(Type.Unknown(), { maxItems: 8 }) }),
});

const resultSchema = closed({ ...version, id, result: Type.Unknown() });

const failureSchema = closed({
  ...version,
  id,
  error: closed({
    code: Type.Integer(),
    message: Type.String({ maxLength: 8_192 }),
    data: Type.Optional(closed({ code: Type.String({ maxLength: 40 }) })),
  }),
});

const logSchema = closed({
  ...version,
  method: Type.Literal("log"),
  params: closed({
    call: Type.Optional(id),
    /** The resource that has caused the line. It is used if the line has no call, or the call has ended. */
    origin: Type.Optional(Type.String()),
    /** Keeps the line breaks of the text. Otherwise each becomes a space. */
    keepsLines: Type.Optional(Type.Boolean()),
    level: Type.Enum(["debug", "info", "warn", "error"]),
    text: Type.String(),
  }),
});

const pongSchema = closed({ ...version, method: Type.Literal("pong"), params: closed({ serial: id }) });

const begunSchema = closed({ ...version, method: Type.Literal("begun"), params: closed({ call: id }) });

const datagramSchema = closed({
  ...version,
  method: Type.Literal("udp.send"),
  params: closed({
    call: id,
    socket: id,
    bytes: Type.String({ maxLength: 90_000 }),
    address: Type.String({ maxLength: 100 }),
    port: Type.Integer({ minimum: 1, maximum: 65_535 }),
  }),
});

type Params<Schema extends Type.TSchema> = Static<Schema> extends { params: infer P } ? P : never;

export type GuestLine =
  | { readonly kind: "ready"; readonly runtime: string }
  | ({ readonly kind: "request" } & Static<typeof requestSchema>)
  | ({ readonly kind: "result" } & Static<typeof resultSchema>)
  | ({ readonly kind: "failure" } & Static<typeof failureSchema>)
  | ({ readonly kind: "log" } & Params<typeof logSchema>)
  | ({ readonly kind: "pong" } & Params<typeof pongSchema>)
  | ({ readonly kind: "begun" } & Params<typeof begunSchema>)
  | ({ readonly kind: "datagram" } & Params<typeof datagramSchema>);

const ready = Compile(readySchema);
const request = Compile(requestSchema);
const result = Compile(resultSchema);
const failure = Compile(failureSchema);
const log = Compile(logSchema);
const pong = Compile(pongSchema);
const begun = Compile(begunSchema);
const datagram = Compile(datagramSchema);

/** Parses and classifies a line from the guest. Undefined if it matches no schema. */
export function readGuestLine(text: string): GuestLine | undefined {
  const message = tryParseJson(text);
  if (typeof message !== "object" || message === null) return undefined;
  if ("id" in message) {
    if (request.Check(message)) return { kind: "request", ...message };
    if (result.Check(message)) return { kind: "result", ...message };
    if (failure.Check(message)) return { kind: "failure", ...message };
    return undefined;
  }
  if (log.Check(message)) return { kind: "log", ...message.params };
  if (datagram.Check(message)) return { kind: "datagram", ...message.params };
  if (pong.Check(message)) return { kind: "pong", ...message.params };
  if (begun.Check(message)) return { kind: "begun", ...message.params };
  if (ready.Check(message)) return { kind: "ready", runtime: message.params.runtime };
  return undefined;
}
