// Shared implementation of `node:http` and `node:https`.

import { unavailable } from "../errors.ts";
import { ClientRequest } from "./request.ts";

/** `defaultAgent`: the module's `globalAgent`, which a plugin may replace. */
export function clientFunctions(defaultAgent: () => object) {
  const request = (...args: unknown[]): ClientRequest => new ClientRequest({ _defaultAgent: defaultAgent() }, ...args);
  return { request, get: (...args: unknown[]): ClientRequest => request(...args).end() };
}

export const createServer = unavailable(
  "An HTTP server",
  "Start the service with ctx.daemon, or use net.createServer.",
);
