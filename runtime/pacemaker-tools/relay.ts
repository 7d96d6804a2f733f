// Has the node run a call of a tool, on a machine that has no Perl for api/tool-client/ask.pl. A process cannot replace
// this: a remote node serves nothing else, and only within the node may booth change a ticket.

import { connectApi } from "../client/connection.ts";
import { given } from "../kernel/objects.ts";
import { errorText, hasCode } from "../os/errors.ts";
import { DEFAULT_SOCKET } from "../os/paths.ts";
import { exitCode } from "./exit-codes.ts";
import type { ToolIo } from "./process-context.ts";

/** An agent's call must outlast a busy node. The timeout of its operation usually ends it sooner. */
const HELLO_TIMEOUT_MS = 60_000;

const fromHex = (hexadecimal: string): string => Buffer.from(hexadecimal, "hex").toString("utf8");
const toHex = (text: string): string => Buffer.from(text, "utf8").toString("hex");

/** Resolves to the exit code, or to undefined if the node cannot be reached or declines the call. */
export async function relayTool(name: string, args: readonly string[], io: ToolIo): Promise<number | undefined> {
  const { SYSTOLE_SOCKET: socket, OCF_RESOURCE_INSTANCE: resource } = io.env;
  const connection = await connectApi(socket || DEFAULT_SOCKET, { timeoutMs: HELLO_TIMEOUT_MS }).catch(() => undefined);
  if (connection === undefined) return undefined;

  try {
    const caller = given({ resource: resource ? toHex(resource) : undefined });
    const result = await connection.call("cluster-tool", { quick: true, name, words: args.map(toHex), ...caller });
    io.print(fromHex(result.out));
    io.printError(fromHex(result.err));
    return result.code;
  } catch (error) {
    if (hasCode(error, "needs-process", "not-allowed", "request-invalid")) return undefined;
    const refusal = hasCode(error, "connection-lost") ? "" : "The Systole node refused the request: ";
    io.printError(`${name}: ${refusal}${errorText(error)}\n`);
    return exitCode("disconnected");
  } finally {
    connection.close();
  }
}
