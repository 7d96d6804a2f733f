// Exchanges tokens for sessions. Sessions live in memory, and each is valid only as long as its token.

import { randomBytes } from "node:crypto";
import { SystoleError } from "../../os/errors.ts";
import type { Viewer } from "../contract.ts";
import { Throttle } from "./throttle.ts";
import { idOf, isExpired, matches, type TokenRecord } from "./token.ts";

/** A further login ends the token's oldest session. */
export const MAX_SESSIONS_PER_TOKEN = 100;

export interface Session {
  /** The value of the cookie. */
  readonly id: string;
  /**
   * A second secret, which changes need. A browser sends a cookie to every port of a host, so any other server there can learn it. The page keeps this key in
   * storage that belongs to one port.
   */
  readonly changeKey: string;
  readonly tokenId: string;
  readonly viewer: Viewer;
}

export interface SessionsOptions {
  /** Called on every use, so that a revocation takes effect at once. */
  findToken(id: string): TokenRecord | undefined;
  epochMs(): number;
  /** Monotonic. */
  nowMs(): number;
  log(text: string): void;
}

export class Sessions {
  readonly #options: SessionsOptions;
  /** Oldest first. One whose token is no longer valid stays, so that its page can say why it ended. */
  readonly #sessions = new Map<string, Session>();
  readonly #throttle = new Throttle();

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /** @throws SystoleError `token-invalid`, `token-expired`, `too-many-logins` */
  logIn(token: string, address: string): Session {
    const record = this.#verify(token, address);
    const { id: tokenId, name, role } = record;
    const session = { id: randomSecret(), changeKey: randomSecret(), tokenId, viewer: { name, role } };
    this.#sessions.set(session.id, session);
    const ofToken = [...this.#sessions.values()].filter((other) => other.tokenId === tokenId);
    for (const old of ofToken.slice(0, -MAX_SESSIONS_PER_TOKEN)) this.logOut(old.id);
    this.#options.log(`${name} logged in from ${address} as ${role}, with token ${tokenId}.`);
    return session;
  }

  /** @throws SystoleError `login-required`, `session-ended`, `token-revoked`, `token-expired` */
  authenticate(id: string | undefined): Session {
    if (id === undefined) throw new SystoleError("login-required", "You are not logged in.");
    const session = this.#sessions.get(id);
    if (session === undefined)
      throw new SystoleError("session-ended", "Your session has ended, perhaps because the console was restarted.");
    const record = this.#options.findToken(session.tokenId);
    if (record === undefined) throw new SystoleError("token-revoked", "Your token was revoked.");
    if (isExpired(record, this.#options.epochMs())) throw expired();
    return session;
  }

  logOut(id: string): void {
    this.#sessions.delete(id);
  }

  #verify(token: string, address: string): TokenRecord {
    const { findToken, epochMs, nowMs, log } = this.#options;
    const id = idOf(token);
    const record = id === undefined ? undefined : findToken(id);
    // Behind a tunnel, all users have one address. Failures count for each token apart, so a stranger, who knows no id, locks nobody out.
    const key = `${address} ${record?.id ?? "unknown"}`;
    if (this.#throttle.isBlocked(key, nowMs()))
      throw new SystoleError(
        "too-many-logins",
        "Too many logins have failed. Check the token, and try again in a minute.",
      );
    const isKnown = record !== undefined && matches(record, token);
    if (isKnown && !isExpired(record, epochMs())) return record;
    this.#throttle.recordFailure(key, nowMs());
    log(`A login from ${address} failed: ${isKnown ? `token ${record.id} has expired` : "the token is not valid"}.`);
    if (isKnown) throw expired();
    throw new SystoleError(
      "token-invalid",
      "This token is not valid. It may be incomplete, revoked, or from another console.",
    );
  }
}

function expired(): SystoleError {
  return new SystoleError("token-expired", "Your token has expired.");
}

function randomSecret(): string {
  return randomBytes(32).toString("base64url");
}
