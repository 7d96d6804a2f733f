// Shared implementation of `node:http` and `node:https`.

import { unavailable } from "../errors.ts";
import { requestTarget } from "./options.ts";
import { ClientRequest } from "./request.ts";

export function clientFunctions(protocol: string) {
  const request = (...args: unknown[]): ClientRequest => {
    const clientRequest = new ClientRequest(requestTarget(protocol, args));
    const listener = args.at(-1);
    if (typeof listener === "function")
      clientRequest.once("response", (response) => listener.call(clientRequest, response));
    return clientRequest;
  };
  return { request, get: (...args: unknown[]): ClientRequest => request(...args).end() };
}

export const createServer = unavailable(
  "An HTTP server",
  "Start the service with ctx.daemon, or use net.createServer.",
);
