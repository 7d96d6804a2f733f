// How a sink authenticates its server.

import { type TlsOptions, Type } from "systole/sdk";

export const TRUST_PARAMETERS = {
  ca: Type.Optional(
    Type.String({ description: "Certificate authorities in PEM that are trusted instead of this machine's" }),
  ),
  pinSha256: Type.Optional(
    Type.String({ description: "SHA-256 fingerprint in hexadecimal that pins the server's certificate" }),
  ),
};

export type Trust = Pick<TlsOptions, "ca" | "pinSha256">;

export function trustOf({ ca, pinSha256 }: Trust): Trust {
  return { ...(ca === undefined ? {} : { ca }), ...(pinSha256 === undefined ? {} : { pinSha256 }) };
}
