// Cuts the connections to a hung Corosync daemon. Its libraries block without a timeout, which would keep this process
// from exiting.

import { readdirSync } from "node:fs";
import { nativeModule } from "../../os/native-module.ts";

/** Names of the daemon's sockets: each service has one, in the abstract namespace. */
const SERVICES: ReadonlySet<string> = new Set(["cpg", "quorum", "votequorum", "cmap"]);

/** `struct sockaddr_un`: a family and 108 bytes. */
const ADDRESS_BYTES = 110;
const FAMILY_BYTES = 2;
const SHUT_RDWR = 2;

/** Shuts down all connections to the daemon, including those that are still being established. */
export function cutConnections(): void {
  const c = nativeModule().load(null);
  const peerName = c.func("int getpeername(int descriptor, void *address, uint32_t *length)");
  const shutdown = c.func("int shutdown(int descriptor, int how)");
  for (const descriptor of readdirSync("/proc/self/fd").map(Number)) {
    const address = new Uint8Array(ADDRESS_BYTES);
    if (peerName(descriptor, address, Uint32Array.of(ADDRESS_BYTES)) !== 0) continue;
    const name = new TextDecoder().decode(address.subarray(FAMILY_BYTES)).replaceAll("\0", "");
    if (SERVICES.has(name)) shutdown(descriptor, SHUT_RDWR);
  }
}
