// What the routes below /api share.

import type { HttpBindings } from "@hono/node-server";
import type { Viewer } from "./contract.ts";
import type { Feed } from "./feed.ts";

/**
 * The server sets these before any of the routes runs. `feed` is their only way to a node, and carries the ACLs of the
 * viewer.
 */
export interface ApiEnv {
  Variables: { viewer: Viewer; feed: Feed };
}

/** The browser's side of a request, which a reverse proxy hides. */
export interface Client {
  /** The URL of the page. */
  readonly base: URL;
  readonly address: string;
}

/** The environment of the guards in front of those routes, which also need the HTTP connection. */
export interface ServerEnv {
  Bindings: HttpBindings;
  Variables: ApiEnv["Variables"] & { client: Client };
}
