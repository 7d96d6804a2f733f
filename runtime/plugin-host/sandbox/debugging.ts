// A debugger in a plugin's process. Only the program that runs an agent alone asks for it (lone-agent.ts): a node has no setting that leads here.

import { once } from "node:events";
import { createServer } from "node:net";
import { pathToFileURL } from "node:url";

/** Where debuggers look first. */
const USUAL_PORT = 9229;
const HOST = "127.0.0.1";

/** What Deno and Node.js write on stderr when a debugger can attach. */
const LISTENING = /^Debugger listening on (ws:\/\/\S+)\s/m;

/** Who wants to debug a plugin. */
export interface Debugging {
  /** A debugger can attach at this address (`ws://127.0.0.1:9229/...`), and the process waits for it. */
  readonly onListening: (address: string) => void;
}

/** The option by which Deno and Node.js wait for a debugger on this machine: at the usual port, or at any other when that one is taken. */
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

/** The address in what a process has written on stderr. */
export function debuggerAddress(said: string): string | undefined {
  return LISTENING.exec(said)?.[1];
}

/** Cuts the source map off a bundle. `comments`: what tells a debugger where the author's files are. */
export function cutSourceMap(bundle: string, folder: string): { readonly code: string; readonly comments: string } {
  const at = bundle.lastIndexOf("\n//# sourceMappingURL=") + 1;
  // VS Code reads the maps of files in its own folder only.
  const name = `//# sourceURL=${pathToFileURL(`${folder}/`).href}plugin.bundle.js`;
  return { code: bundle.slice(0, at), comments: `${name}\n${bundle.slice(at)}` };
}
