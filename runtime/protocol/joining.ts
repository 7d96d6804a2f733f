// How a new machine gets the key and the configuration: over TLS whose two ends know each other by the secret in the token. No certificate is needed, and what
// was recorded is worth nothing later, also to who gets hold of the token then.

import type { ConnectionOptions } from "node:tls";
import type { Static } from "typebox";
import * as Type from "typebox";
import { nodeListSchema } from "../model/node-list.ts";

/** Both ends of the connection. The key exchange is new each time. */
export const JOIN_TLS = {
  ciphers: "ECDHE-PSK-CHACHA20-POLY1305",
  minVersion: "TLSv1.2",
  maxVersion: "TLSv1.2",
} as const satisfies ConnectionOptions;

/** The name under which the secret is known. */
export const JOIN_IDENTITY = "systole-join";

/** A question or an answer is one line, no longer than this. */
export const MAX_JOIN_CHARACTERS = 4 * 1024 * 1024;

const SECRET_BYTES = 24;
const closed = { additionalProperties: false } as const;
const { name, links } = nodeListSchema.items.properties;

/** What the new machine says of itself. Without addresses, the one that it comes from is taken. */
export const joinWishSchema = Type.Object(
  {
    node: name,
    links: Type.Array(
      Type.Object({ address: Type.String(), port: Type.Optional(links.items.properties.port) }, closed),
      { maxItems: 8 },
    ),
  },
  closed,
);

/** The answer: everything that its files need, or why not. Open to additions. */
export const joinAnswerSchema = Type.Union([
  Type.Object({ cluster: Type.String(), key: Type.String({ pattern: "^[0-9a-f]{64}$" }), config: Type.String() }),
  Type.Object({ refused: Type.String() }),
]);

export type JoinWish = Static<typeof joinWishSchema>;
export type JoinAnswer = Static<typeof joinAnswerSchema>;

/** What a token says: where to ask, and the secret. */
export interface Token {
  readonly address: string;
  readonly port: number;
  readonly secret: Uint8Array;
}

/** One word without characters that a shell changes. It begins with a letter, as the port does: a word with "-" in front would be an option. */
export function formatToken({ address, port, secret }: Token): string {
  return Buffer.concat([Buffer.from(`${port} ${address} `), secret]).toString("base64url");
}

/** Undefined when it is no token, or not the whole one. */
export function readToken(text: string): Token | undefined {
  const bytes = Buffer.from(text.trim(), "base64url");
  const place = bytes.subarray(0, -SECRET_BYTES).toString("latin1");
  const [, port, address] = /^(\d{1,5}) (\S+) $/.exec(place) ?? [];
  if (port === undefined || address === undefined) return undefined;
  return { address, port: Number(port), secret: bytes.subarray(-SECRET_BYTES) };
}

export { SECRET_BYTES };
