// Unix sockets that no grant opens. The host would connect as the node's user, so a plugin could control the whole cluster through them.

import type { Stats } from "node:fs";
import { stat } from "node:fs/promises";
import { resolve } from "node:path";
import { DEFAULT_SOCKET } from "../../../os/paths.ts";

const reserved = new Set([DEFAULT_SOCKET]);

export function reserveSocket(path: string): void {
  reserved.add(resolve(path));
}

/** By device and inode, so that no other name of the socket helps. */
export async function isReservedSocket({ dev, ino }: Stats): Promise<boolean> {
  const sockets = await Promise.all([...reserved].map((path) => stat(path).catch(() => undefined)));
  return sockets.some((socket) => socket?.dev === dev && socket.ino === ino);
}
