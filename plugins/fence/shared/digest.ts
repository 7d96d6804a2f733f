// HTTP digest authentication with SHA-256 (RFC 7616).

import { createHash, randomBytes } from "node:crypto";

const hash = (...parts: readonly string[]): string => createHash("sha256").update(parts.join(":")).digest("hex");

/** A server's challenge. It is used for several requests, because a smart plug has room for only a few nonces. */
export class DigestChallenge {
  readonly #fields: ReadonlyMap<string, string>;
  #count = 0;

  /** `header`: the value of WWW-Authenticate. */
  constructor(header: string) {
    const fields = [...header.matchAll(/(\w+)=(?:"([^"]*)"|([^\s,]*))/g)];
    this.#fields = new Map(fields.map(([, name = "", quoted, bare = ""]) => [name.toLowerCase(), quoted ?? bare]));
  }

  /** The server has refused the previous nonce, not the password. */
  get isRenewal(): boolean {
    return this.#fields.get("stale")?.toLowerCase() === "true";
  }

  /** The header Authorization for the next GET. */
  authorization(username: string, password: string, uri: string): string {
    const [realm = "", nonce = "", opaque] = ["realm", "nonce", "opaque"].map((name) => this.#fields.get(name));
    this.#count += 1;
    const nc = this.#count.toString(16).padStart(8, "0");
    const cnonce = randomBytes(8).toString("hex");
    const response = hash(hash(username, realm, password), nonce, nc, cnonce, "auth", hash("GET", uri));

    const quoted = Object.entries({ username, realm, nonce, uri, cnonce, response, opaque })
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => `${name}="${value}"`);
    return `Digest ${quoted.join(", ")}, algorithm=SHA-256, qop=auth, nc=${nc}`;
  }
}
