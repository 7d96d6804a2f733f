// Reads, adds and revokes the console's tokens in the cluster.

import { randomBytes } from "node:crypto";
import { plan } from "../../model/edits/plan.ts";
import { addTokenEdits, isNamedBy, revokeEdits, type TokenRecord, webTokens } from "../../model/records/web-tokens.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import { Change } from "../change/change.ts";
import type { Connection } from "../connection.ts";
import type { Session } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

export type WebTokens = ApiResult<"web-tokens">;

export function readWebTokens(connection: Connection, timeoutMs = QUERY_TIMEOUT_MS): Promise<WebTokens> {
  return connection.call("web-tokens", {}, { timeoutMs });
}

/**
 * Adds a token. The summary leaves out the token's id, because the history shows summaries to read-only users.
 * @throws SystoleError `no-quorum`
 */
export async function addWebToken(session: Session, token: TokenRecord): Promise<void> {
  const summary = `${token.name} has a new token for the web console, as ${token.role}.`;
  await new Change(session, { edit: (cib) => plan(addTokenEdits(cib, token), summary) }).apply();
}

/** `subject` is an id or a holder. Returns the revoked tokens. */
export async function revokeWebTokens(session: Session, subject: string): Promise<TokenRecord[]> {
  const revocation = { subject, epochMs: Date.now() };
  const key = randomBytes(6).toString("hex");
  const summary = `Tokens for the web console are revoked: ${subject}.`;
  const change = new Change(session, { edit: (cib) => plan(revokeEdits(cib, revocation, key), summary) });
  const { before } = await change.apply();
  return webTokens(before).tokens.filter((token) => isNamedBy(token, subject));
}
