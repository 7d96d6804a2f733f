// Exchanges tokens for sessions. Sessions live in memory, and each is valid only as long as its token.
//
// A session has two secrets, its cookie and its change key, which are random shares of its token (`splitToken`). A
// console that does not know the session, after a failover or a restart, joins them and checks the token. So no session
// is replicated, and nothing that the cluster stores can be turned into one.

import { hasCode, SystoleError } from "../../os/errors.ts";
import type { Viewer } from "../contract.ts";
import { Throttle } from "./throttle.ts";
import { idOf, isExpired, joinToken, matches, splitToken, type TokenRecord } from "./token.ts";

/** A further login ends the token's oldest session. */
export const MAX_SESSIONS_PER_TOKEN = 100;

/** How many ended sessions are remembered, so that they cannot be resumed. */
const MAX_ENDED = 10_000;

export interface Session {
  /** The value of the cookie. */
  readonly id: string;
  /**
   * A second secret, which changes need. A browser sends a cookie to every port of a host, so any other server there
   * can learn it. The page keeps this key in storage that belongs to one port.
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
  /** Oldest first. A session whose token is no longer valid stays, so that its page can say why it ended. */
  readonly #sessions = new Map<string, Session>();
  /** The ids of ended sessions, oldest first. A request that was under way at a logout must not resume its session. */
  readonly #ended = new Set<string>();
  readonly #throttle = new Throttle();

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /** @throws SystoleError `token-invalid`, `token-expired`, `too-many-logins` */
  logIn(token: string, address: string): Session {
    const record = this.#verify(token, address);
    const [id, changeKey] = splitToken(token);
    this.#options.log(`${record.name} logged in from ${address} as ${record.role}, with token ${record.id}.`);
    return this.#open(id, changeKey, record);
  }

  isUnknown(id: string): boolean {
    return !this.#sessions.has(id) && !this.#ended.has(id);
  }

  /**
   * Takes over a session that another server has opened. It counts as a login. @throws SystoleError `token-expired`,
   * `too-many-logins`
   */
  resume(id: string, changeKey: string, address: string): void {
    if (!this.isUnknown(id)) return;
    try {
      const record = this.#verify(joinToken(id, changeKey), address);
      this.#options.log(`${record.name} resumed a session from ${address} as ${record.role}, with token ${record.id}.`);
      this.#open(id, changeKey, record);
    } catch (error) {
      if (!hasCode(error, "token-invalid")) throw error;
    }
  }

  /** @throws SystoleError `login-required`, `session-ended`, `token-revoked`, `token-expired` */
  authenticate(id: string | undefined): Session {
    if (id === undefined) throw new SystoleError("login-required", "You are not logged in.");
    const session = this.#sessions.get(id);
    if (session === undefined)
      throw new SystoleError("session-ended", "Your session has ended, or its token is not valid on this console.");
    const record = this.#options.findToken(session.tokenId);
    if (record === undefined) throw new SystoleError("token-revoked", "Your token was revoked.");
    if (isExpired(record, this.#options.epochMs())) throw expired();
    return session;
  }

  logOut(id: string): void {
    if (this.#sessions.delete(id)) this.#ended.add(id);
    const [oldest = ""] = this.#ended;
    if (this.#ended.size > MAX_ENDED) this.#ended.delete(oldest);
  }

  #open(id: string, changeKey: string, { id: tokenId, name, role }: TokenRecord): Session {
    const session = { id, changeKey, tokenId, viewer: { name, role } };
    this.#sessions.set(id, session);
    const ofToken = [...this.#sessions.values()].filter((other) => other.tokenId === tokenId);
    for (const old of ofToken.slice(0, -MAX_SESSIONS_PER_TOKEN)) this.logOut(old.id);
    return session;
  }

  #verify(token: string, address: string): TokenRecord {
    const { findToken, epochMs, nowMs, log } = this.#options;
    const id = idOf(token);
    const record = id === undefined ? undefined : findToken(id);
    // Count failures by address and token. Behind a tunnel all users have one address, and a stranger, who knows no
    // token's id, must not lock them out.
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
      "This token is not valid. It may be incomplete, revoked, or unknown to this node.",
    );
  }
}

function expired(): SystoleError {
  return new SystoleError("token-expired", "Your token has expired.");
}
