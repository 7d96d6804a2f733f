// A temporary directory that lasts as long as this process, however that ends.

import { spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Its input ends with this process. */
const REMOVER = 'read -r _; exec rm -rf -- "$0"';

export async function processDirectory(prefix: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), prefix));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));

  // A signal runs no exit listener. In a session of its own, the remover does not get the Ctrl-C.
  const remover = spawn("sh", ["-c", REMOVER, directory], { stdio: ["pipe", "ignore", "ignore"], detached: true });
  remover.on("error", () => undefined).unref();
  if (remover.stdin instanceof Socket) remover.stdin.unref();
  return directory;
}
