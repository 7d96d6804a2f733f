// What the routes below /api share.

import type { HttpBindings } from "@hono/node-server";
import type { Viewer } from "./contract.ts";

/** The server sets `viewer` before any of these routes runs. */
export interface ApiEnv {
  Variables: { viewer: Viewer };
}

/** The browser's side of a request, which a reverse proxy hides. */
export interface Client {
  /** The URL of the page. */
  readonly base: URL;
  readonly address: string;
}

/** For the guards in front of them, which need the connection. */
export interface ServerEnv {
  Bindings: HttpBindings;
  Variables: ApiEnv["Variables"] & { client: Client };
}
