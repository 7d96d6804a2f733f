// Join protocol: a new machine fetches the key and the configuration over TLS, with the token's secret as the
// pre-shared key. It needs no certificate and has forward secrecy: recorded traffic stays secret even if the token
// leaks later.

import { createHash } from "node:crypto";
import type { ConnectionOptions } from "node:tls";
import type { Static } from "typebox";
import * as Type from "typebox";
import { nodeListSchema } from "../model/node-list.ts";
import { closed } from "../model/values/schema.ts";

/** For both ends. The key exchange is ephemeral. */
export const JOIN_TLS = {
  ciphers: "ECDHE-PSK-CHACHA20-POLY1305",
  minVersion: "TLSv1.2",
  maxVersion: "TLSv1.2",
} as const satisfies ConnectionOptions;

/** The PSK identity of a joining member. */
export const JOIN_IDENTITY = "systole-join";

/** The PSK identity of a joining remote node. It is sent in the clear, and selects one of several open invitations. */
export function remoteJoinIdentity(secret: Uint8Array): string {
  return `systole-remote-${createHash("sha256").update("identity\0").update(secret).digest("hex").slice(0, 32)}`;
}

/** Limit for a request or a response, each of which is one line. */
export const MAX_JOIN_CHARACTERS = 4 * 1024 * 1024;

export const SECRET_BYTES = 24;
const key = Type.String({ pattern: "^[0-9a-f]{64}$" });
const { name, links } = nodeListSchema.items.properties;

/** Without `links`, the connection's source address is used. */
export const joinRequestSchema = closed({
  node: name,
  links: Type.Array(closed({ address: Type.String(), port: Type.Optional(links.items.properties.port) }), {
    maxItems: 8,
  }),
});

/** The content of the new node's files, or a refusal. Open to additions. */
export const joinResponseSchema = Type.Union([
  Type.Object({
    cluster: Type.String(),
    key,
    config: Type.String(),
    /** For a machine that replaces a node. `config` has the name of that node, whichever was requested. */
    generation: Type.Optional(Type.Integer({ minimum: 1 })),
  }),
  Type.Object({ refused: Type.String() }),
]);

export type JoinRequest = Static<typeof joinRequestSchema>;
export type JoinResponse = Static<typeof joinResponseSchema>;

/** A remote node asks who it is, and then hands over the key that its daemon has. */
export const remoteJoinRequestSchema = Type.Union([
  closed({ step: Type.Literal("describe") }),
  closed({ step: Type.Literal("finish"), key }),
]);

/** `isUncertain`: the key may have been stored. */
const refusal = Type.Object({ refused: Type.String(), isUncertain: Type.Optional(Type.Boolean()) });
const description = Type.Object({ cluster: Type.String(), node: name, port: links.items.properties.port });

export const remoteDescriptionSchema = Type.Union([description, refusal]);
export const remoteOutcomeSchema = Type.Union([Type.Object({ isOnline: Type.Boolean() }), refusal]);

export type RemoteDescription = Static<typeof description>;
export type RemoteJoinResponse = Static<typeof remoteDescriptionSchema> | Static<typeof remoteOutcomeSchema>;

export interface Token {
  readonly address: string;
  readonly port: number;
  readonly secret: Uint8Array;
}

/** One shell-safe word. It starts with the encoded port, so never with "-", which would look like an option. */
export function formatToken({ address, port, secret }: Token): string {
  return Buffer.concat([Buffer.from(`${port} ${address} `), secret]).toString("base64url");
}

/** Undefined for an invalid or truncated token. */
export function readToken(text: string): Token | undefined {
  const bytes = Buffer.from(text.trim(), "base64url");
  const place = bytes.subarray(0, -SECRET_BYTES).toString("latin1");
  const [, port, address] = /^(\d{1,5}) (\S+) $/.exec(place) ?? [];
  if (port === undefined || address === undefined) return undefined;
  return { address, port: Number(port), secret: bytes.subarray(-SECRET_BYTES) };
}
