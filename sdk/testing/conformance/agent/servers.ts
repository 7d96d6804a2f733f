// Tells remote servers, which all nodes share, from the servers of one machine and from the service itself.

import { type CapabilityCall, isLoopback, type Request, serverOf } from "../capability-call.ts";
import type { ScenarioContext } from "./setup.ts";
import { needsService } from "./timeouts.ts";

/** Wildcard and link-local addresses, and the other metadata services of clouds. */
const THIS_MACHINE =
  /^\[?(0\.0\.0\.0:|::\]?:\d+$|169\.254\.|fe80:|fd00:ec2:|fd20:ce:|100\.100\.100\.200:|168\.63\.129\.16:|192\.0\.0\.192:|metadata[.:])/i;

export function isRemote(request: Request, node: string): boolean {
  const server = serverOf(request);
  if (server === undefined || isLoopback(server) || THIS_MACHINE.test(server)) return false;
  return server.split(/[.:]/)[0] !== node;
}

/** Omits the requests to the service itself, whatever its address. */
export async function withoutService(
  context: ScenarioContext,
  requests: readonly CapabilityCall[],
): Promise<CapabilityCall[]> {
  const isService = new Map<string | undefined, boolean>();
  for (const request of requests)
    if (!isService.has(serverOf(request))) isService.set(serverOf(request), await needsService(context, request));

  return requests.filter((request) => isService.get(serverOf(request)) === false);
}
