// Connects a command to its node, and prints its result as text or JSON.

import { type Connection, connectApi, withExitReason } from "../client/connection.ts";
import { createSession, type Session } from "../client/session.ts";
import { asLines } from "../model/one-line.ts";
import { SystoleError } from "../os/errors.ts";
import { DEFAULT_SOCKET } from "../os/paths.ts";
import { callerOf } from "./caller.ts";
import type { CliIo } from "./io.ts";

/** The flags of every command that talks to a node. */
export interface SessionOptions {
  readonly socket?: string;
  /** The machine of the node, as a destination of ssh. Default: this machine. */
  readonly host?: string;
  /** Each --host, for a command `withSeveralHosts`. Only set if there are several. */
  readonly hosts?: readonly string[];
  /** Keeps ssh from prompting, even at a terminal. */
  readonly isUnattended?: true;
  /** Ends a connection through ssh. */
  readonly signal?: AbortSignal;
  readonly json?: true;
  /** Set by the --wait of `withIdleWait`. */
  readonly awaitsIdle?: boolean | undefined;
}

/** The flags of the commands that change the configuration. */
export interface ChangeOptions extends SessionOptions {
  readonly reason?: string;
  readonly acceptLoss?: true;
  readonly plan?: true;
  readonly yes?: true;
  readonly wait?: boolean;
  readonly forceSwitchover?: true;
  /** The name under which this command offers `forceSwitchover` (`offerForce`). */
  readonly forceFlag?: string;
}

export function socketPath(io: CliIo, options: { readonly socket?: string }): string {
  return options.socket ?? (io.env["SYSTOLE_SOCKET"] || DEFAULT_SOCKET);
}

async function connectTo(io: CliIo, options: SessionOptions): Promise<Connection> {
  const { host, socket, signal, isUnattended } = options;
  if (host === undefined) {
    const path = socketPath(io, options);
    return connectApi(path).catch((error: unknown) => {
      throw withExitReason(path, error);
    });
  }

  const { connectHost } = await import("../client/ssh/connect.ts");
  const prompts = !isUnattended && (io.inIsTerminal || io.outIsTerminal);
  return connectHost(host, { socket, signal, prompts, onMessage: prompts ? io.err : undefined });
}

/**
 * Runs `work` on a session with the node, and then closes the connection. With `awaitsIdle`, first waits until the
 * cluster has nothing left to do.
 */
export async function withClient<T>(
  io: CliIo,
  options: SessionOptions,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const connection = await connectTo(io, options);
  try {
    const session = createSession(connection, callerOf(io));
    if (!options.awaitsIdle) return await work(session);

    const { watchConsequences } = await import("../client/wait/consequences.ts");
    const settled = await watchConsequences(session);
    const result = await work(session);
    await settled(io.interrupted());
    return result;
  } catch (error) {
    throw withFlagHint(error);
  } finally {
    connection.close();
  }
}

/** The result of --if-missing for an object that exists. */
export function printUnchanged<Found extends { readonly summary: string }>(
  io: CliIo,
  options: SessionOptions,
  found: Found,
): void {
  printResult(io, options, { changed: false, ...found }, found.summary);
}

/** Prints `lines`, each on one line, and then `text`; with --json, `data` instead. */
export function printResult(
  io: CliIo,
  options: SessionOptions,
  data: object,
  text: string,
  lines: readonly string[] = [],
): void {
  if (options.json) io.out(`${JSON.stringify({ ok: true, ...data })}\n`);
  else io.out(`${asLines(lines)}${text}\n`);
}

/** Endings for error messages, by the library option that resolves the error. Each replaces the final period. */
const FLAG_HINTS: Readonly<Record<string, string>> = {
  force: "; --force applies the file anyway.",
  ignoreFailedReload: ", or restart with --ignore-failed-reload.",
  node: " with --node.",
  stopFirst: ". To keep it running outside the cluster instead, see docs/operate/services.md#release-a-service.",
};

/** An error of the client library names the option that resolves it in `data.option`. Adds the matching flag. */
function withFlagHint(error: unknown): unknown {
  if (!(error instanceof SystoleError)) return error;
  const { code, message, category, details, data } = error;
  if (data["option"] === "parameters")
    return new SystoleError(code, message, { category, details: details.map((line) => `--param ${line}`) });
  const ending = FLAG_HINTS[String(data["option"])];
  return ending === undefined ? error : new SystoleError(code, message.replace(/\.$/, ending), { category, details });
}
