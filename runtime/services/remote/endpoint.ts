// Reads the address of a remote node's daemon from the parameters of its connection.

import { DEFAULT_REMOTE_PORT } from "../../model/cib/remote-nodes.ts";
import type { RemoteEndpoint } from "./contract.ts";

const MAX_PORT = 65_535;

/** Undefined for an invalid port. The connection of a guest has `addr` instead of `server`. */
export function endpointOf(node: string, parameters: Readonly<Record<string, string>>): RemoteEndpoint | undefined {
  const port = Number(parameters["port"] || DEFAULT_REMOTE_PORT);
  if (!Number.isInteger(port) || port < 1 || port > MAX_PORT) return undefined;
  return { node, server: parameters["server"] || parameters["addr"] || node, port };
}
