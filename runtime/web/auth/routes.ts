// Login and logout, and the guard in front of every other route below /api.

import { createHash } from "node:crypto";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { type Context, Hono, type MiddlewareHandler } from "hono";
import { deleteCookie, getCookie, setCookie } from "hono/cookie";
import * as Type from "typebox";
import { SystoleError } from "../../os/errors.ts";
import type { ServerEnv } from "../context.ts";
import type { Feeds } from "../feed.ts";
import { checkedInput } from "../input.ts";
import { jsonBody } from "../json-body.ts";
import type { Session, Sessions } from "./sessions.ts";
import { idOf } from "./token.ts";
import type { TokenStore } from "./token-store.ts";

/**
 * The routes that a reader may use. Every other route needs an administrator, including routes that are added later.
 */
const READER_ROUTES = /^(GET \/api\/(session|feed)|POST \/api\/query\/[^/]+)$/;
/**
 * This route only reports the result of an action, so it works without quorum. A fence or a standby may cost the quorum
 * while the page waits for its result.
 */
const OUTCOME_PATH = "/api/action/outcome";
const CHANGE_KEY_HEADER = "systole-change-key";
const MAX_LOGIN_BYTES = 4 * 1024;
/** How long an open response, such as the feed, may outlast its session. */
const RECHECK_INTERVAL_MS = 500;

const Login = Type.Object({ token: Type.String() });

/** The response to `POST /api/login`. */
export type LoginResult = Pick<Session, "changeKey">;

/** The routes that need no session. */
export function loginRoutes(sessions: Sessions, tokens: TokenStore): Hono<ServerEnv> {
  return new Hono<ServerEnv>()
    .post("/login", jsonBody(MAX_LOGIN_BYTES), async (c) => {
      const { token } = checkedInput(Login, await c.req.json());
      await tokens.refresh(idOf(token) !== undefined);
      const { id, changeKey } = sessions.logIn(token, c.get("client").address);
      const { name, options } = cookieOf(c);
      sessions.logOut(getCookie(c, name) ?? "");
      setCookie(c, name, id, options);
      return c.json({ changeKey } satisfies LoginResult);
    })
    .post("/logout", (c) => {
      const { name, options } = cookieOf(c);
      sessions.logOut(deleteCookie(c, name, options) ?? "");
      return c.json({});
    });
}

export function requireSession(
  sessions: Sessions,
  tokens: TokenStore,
  feeds: Feeds,
  onAuthenticated: (socket: Socket) => void,
): MiddlewareHandler<ServerEnv> {
  return async (c, next) => {
    const id = getCookie(c, cookieOf(c).name);
    const changeKey = c.req.header(CHANGE_KEY_HEADER);
    const isChange = !READER_ROUTES.test(`${c.req.method} ${c.req.path}`);
    // Before a change, read the tokens afresh, but only for a known session, so that strangers cannot load the node.
    if (id !== undefined) await tokens.refresh(isChange && !sessions.isUnknown(id));
    if (id !== undefined && changeKey) sessions.resume(id, changeKey, c.get("client").address);

    const session = sessions.authenticate(id);
    if (isChange) authorizeChange(session, changeKey);
    if (isChange && c.req.path !== OUTCOME_PATH) tokens.requireCurrent(session.tokenId);
    onAuthenticated(c.env.incoming.socket);
    endWithSession(c.env.outgoing, async () => {
      await tokens.refresh();
      sessions.authenticate(session.id);
    });
    c.set("viewer", session.viewer);
    const aclUser = tokens.aclUserOf(session.tokenId, session.viewer.name);
    c.set("feed", feeds.of({ aclUser, keepOutput: session.viewer.role === "administrator" }));
    return next();
  };
}

function authorizeChange({ viewer, changeKey }: Session, given = ""): void {
  if (viewer.role !== "administrator")
    throw new SystoleError(
      "not-allowed",
      `${viewer.name} has read-only access. Changes need an administrator's token.`,
    );
  // Compare hashes, so that the time that the comparison takes reveals nothing about the key.
  const hash = (key: string) => createHash("sha256").update(key).digest("hex");
  if (hash(given) !== hash(changeKey))
    throw new SystoleError("session-ended", "This browser has lost a part of its session, so nothing was changed.");
}

function endWithSession(response: ServerResponse, authenticate: () => Promise<void>): void {
  // The client may have left while the tokens were read.
  if (response.destroyed) return;
  const timer = setInterval(() => authenticate().catch(() => response.destroy()), RECHECK_INTERVAL_MS).unref();
  response.once("close", () => clearInterval(timer));
}

/**
 * The name and options of the session's cookie. The name has the port that the browser sees, so that two consoles or
 * tunnels on one host do not share a cookie. `__Host-` allows no path but the root.
 */
function cookieOf(c: Context<ServerEnv>) {
  const { port, protocol, pathname: path } = c.get("client").base;
  const secure = protocol === "https:";
  const prefix = path === "/" ? "__Host-" : "__Secure-";
  const options = { path, httpOnly: true, sameSite: "Strict", secure } as const;
  return { name: `${secure ? prefix : ""}systole-session-${port}`, options };
}
