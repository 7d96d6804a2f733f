// The global `WebSocket`. The bundler adds this file only to a plugin that names it.

import { globalThis as view } from "../globals.ts";
import { WebSocket } from "./client.ts";

// A non-configurable property is stored in the proxy of globals.ts, and leaves the real global object unchanged.
Object.defineProperty(view, "WebSocket", { value: WebSocket, writable: true, configurable: false });

export { WebSocket };
