// Unix sockets that no grant opens. The host would connect as the node's user, so a plugin could control the whole
// cluster through them.

import { resolve } from "node:path";
import type { FileFacts } from "../../../os/files/calls.ts";
import { visibleFacts } from "../../../os/files/resource-files.ts";
import { DEFAULT_SOCKET } from "../../../os/paths.ts";

const reserved = new Set([DEFAULT_SOCKET]);

export function reserveSocket(path: string): void {
  reserved.add(resolve(path));
}

/**
 * Whether a file is a reserved socket. It compares device and inode, so that another name of the socket does not help.
 */
export async function isReservedSocket({ identity }: FileFacts): Promise<boolean> {
  const sockets = await Promise.all([...reserved].map(visibleFacts));
  return sockets.some((socket) => socket?.identity === identity);
}
