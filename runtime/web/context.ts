// What the routes below /api share.

import type { HttpBindings } from "@hono/node-server";
import type { Viewer } from "./contract.ts";

/** The server sets `viewer` before any of these routes runs. */
export interface ApiEnv {
  Variables: { viewer: Viewer };
}

/** For the guards in front of them, which need the connection. */
export interface ServerEnv extends ApiEnv {
  Bindings: HttpBindings;
}
