// Sends a DNS request of the running call to the node, and gives its failure the form of Node.js.

import type { Dns } from "../../grants/names.ts";
import { currentCall } from "../call.ts";

/** `syscall`: as Node.js names the request in an error, such as `queryA`. */
export async function requestDns<Result>(
  syscall: string,
  hostname: string,
  send: (dns: Dns) => Promise<Result>,
): Promise<Result> {
  const call = currentCall("A query of node:dns");
  try {
    return await send(call.context.dns);
  } catch (error) {
    throw call.networkError(error, { syscall, hostname });
  }
}

export function invalidValue(name: string, value: unknown): Error {
  return Object.assign(new TypeError(`${String(value)} is not a valid ${name}.`), { code: "ERR_INVALID_ARG_VALUE" });
}

export function checkName(name: unknown): asserts name is string {
  if (typeof name !== "string")
    throw Object.assign(new TypeError("The name must be a string."), { code: "ERR_INVALID_ARG_TYPE" });
}
