// Debugger support for a plugin's process. Only standalone-agent.ts uses it: no node setting enables it.

import { once } from "node:events";
import { createServer } from "node:net";
import { pathToFileURL } from "node:url";

const USUAL_PORT = 9229;
const HOST = "127.0.0.1";

/** Deno and Node.js print this to stderr when a debugger can attach. */
const LISTENING = /^Debugger listening on (ws:\/\/\S+)\s/m;

export interface Debugging {
  /** A debugger can attach at this address (`ws://127.0.0.1:9229/...`), and the process waits for it. */
  readonly onListening: (address: string) => void;
}

/** The option that makes Deno or Node.js wait for a local debugger, on the default port if it is free. */
export async function waitForDebugger(): Promise<string> {
  const server = createServer();
  const isFree = once(server, "listening").then(
    () => true,
    () => false,
  );
  server.listen(USUAL_PORT, HOST);
  const port = (await isFree) ? USUAL_PORT : 0;
  await new Promise((done) => void server.close(done));
  return `--inspect-wait=${HOST}:${port}`;
}

export function debuggerAddress(output: string): string | undefined {
  return LISTENING.exec(output)?.[1];
}

/** Splits the source map off a bundle. `comments` point a debugger to the author's files. */
export function cutSourceMap(bundle: string, directory: string): { readonly code: string; readonly comments: string } {
  const at = bundle.lastIndexOf("\n//# sourceMappingURL=") + 1;
  // VS Code reads maps only for files in its workspace.
  const name = `//# sourceURL=${pathToFileURL(`${directory}/`).href}plugin.bundle.js`;
  return { code: bundle.slice(0, at), comments: `${name}\n${bundle.slice(at)}` };
}
