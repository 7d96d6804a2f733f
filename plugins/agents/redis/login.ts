// Sets the login with which a replica connects to the primary.

import type { Connection } from "./client.ts";
import type { Ctx } from "./parameters.ts";

/** A setting of the running server. Empty if it is not set, or cannot be read. */
export async function liveSetting(redis: Connection, name: string): Promise<string> {
  const { isError, text } = await redis.attempt("CONFIG", "GET", name);
  const bytes = isError ? "" : (text.split("\n")[1] ?? "");
  return new TextDecoder().decode(Uint8Array.from(bytes, (byte) => byte.charCodeAt(0)));
}

/**
 * Whether the server's configuration logs in as another user than the agent does. The agent's password would not fit
 * then.
 */
async function hasOwnLogin({ params: { aclUser = "default" } }: Ctx, redis: Connection): Promise<boolean> {
  const user = await liveSetting(redis, "masteruser");
  if (user !== "") return user !== aclUser;
  return aclUser !== "default" && (await liveSetting(redis, "masterauth")) !== "";
}

/** Where CONFIG is renamed or not permitted, the configuration file has to set the login. */
export async function setReplicationLogin(ctx: Ctx, redis: Connection): Promise<void> {
  const { aclUser, password, replicationUser, replicationPassword } = ctx.params;
  const isGiven = (replicationUser ?? replicationPassword) !== undefined;
  if (!isGiven && (await hasOwnLogin(ctx, redis))) return;

  const [user, secret] = isGiven ? [replicationUser, replicationPassword] : [aclUser, password];
  if (user !== undefined) await redis.attempt("CONFIG", "SET", "masteruser", user);
  if (secret !== undefined) await redis.attempt("CONFIG", "SET", "masterauth", secret);
}
