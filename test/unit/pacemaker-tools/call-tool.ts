// Calls one of Pacemaker's tools within this process.

import { Readable } from "node:stream";
import { runTool } from "../../../runtime/pacemaker-tools/run.ts";

export interface CallOptions {
  /** For example `CIB_file` or `SYSTOLE_SOCKET`. Without a socket, no node is found. */
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
}

export async function callTool(name: string, args: readonly string[], { env, input = "" }: CallOptions = {}) {
  let [out, err] = ["", ""];
  const code = await runTool(name, args, {
    env: { SYSTOLE_SOCKET: "/nonexistent/control.sock", ...env },
    stdin: Readable.from([Buffer.from(input)]),
    print: (text) => (out += text),
    printError: (text) => (err += text),
  });
  return { code, out, err };
}
