// Starts this machine's node: through systemd if the unit applies, otherwise as a detached process.

import { spawn, spawnSync } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { NodeConfig } from "../../node/config/config.ts";
import { hasCode, SystoleError } from "../../os/errors.ts";
import { DEFAULT_DIRECTORY } from "../../os/paths.ts";
import { poll } from "../../os/poll.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import { thisUser } from "../caller.ts";
import { connectApi } from "../connection.ts";
import { invite } from "../members.ts";
import { createSession, type Session } from "../session.ts";
import { watch } from "../watch.ts";
import { setInitialStickiness } from "./stickiness.ts";

/** A node starts within seconds. On timeout it is left running. */
const START_TIMEOUT_MS = 60_000;
/** A node that restarts has its modules loaded already. */
const RESTART_TIMEOUT_MS = 10_000;
/** A joining node needs a new view with its peers first. */
const QUORUM_TIMEOUT_MS = 60_000;
const FIRST_TOKEN_MS = 60 * 60_000;
const POLL_INTERVAL_MS = 100;
const LOG_LINES = 5;

export interface LaunchOptions {
  /** How to run the `systole` program if systemd does not start the node. */
  readonly command?: Command;
  /** The author for the history. */
  readonly who?: string;
}

export type Command = readonly [program: string, ...args: string[]];

export interface LaunchedNode {
  readonly members: number;
  /** Absent if the node runs as the systemd unit. */
  readonly logFile: string | undefined;
}

/** Starts the node that `initCluster` has set up, applies the defaults of a new cluster, and creates a join token. */
export function launchFirstNode(
  config: NodeConfig,
  options: LaunchOptions = {},
): Promise<LaunchedNode & ApiResult<"invite">> {
  return launch(config, options, async (session) => {
    await setInitialStickiness(session);
    return invite(session, FIRST_TOKEN_MS);
  });
}

/** Starts the node that `joinCluster` has set up. */
export function launchNode(config: NodeConfig, options: LaunchOptions = {}): Promise<LaunchedNode> {
  return launch(config, options, async () => ({}));
}

/** Starts the node, and does not wait for the others. */
export async function startNode(config: NodeConfig, { command, who }: Required<LaunchOptions>): Promise<void> {
  (await startProcess(config, command, who)).session.close();
}

async function launch<Result>(
  config: NodeConfig,
  { command = ["systole"], who = thisUser() }: LaunchOptions,
  whenReady: (session: Session) => Promise<Result>,
): Promise<LaunchedNode & Result> {
  const { logFile, session: first } = await startProcess(config, command, who);
  let session = first;
  const finish = async () => ({ logFile, members: await awaitQuorum(session), ...(await whenReady(session)) });

  try {
    return await finish();
  } catch (error) {
    // The node may restart meanwhile: a node that the cluster shuts out does so once its clock is set. Reconnect once.
    const connection = hasCode(error, "connection-lost") ? await awaitSocket(config, RESTART_TIMEOUT_MS) : undefined;
    if (connection === undefined) throw error;
    session = createSession(connection, who);
    return await finish();
  } finally {
    session.close();
  }
}

function awaitSocket({ socket }: NodeConfig, timeoutMs: number, signal?: AbortSignal) {
  return poll(() => connectApi(socket).catch(() => undefined), { intervalMs: POLL_INTERVAL_MS, timeoutMs, signal });
}

/** Resolves with the number of members. */
export async function awaitQuorum(session: Session): Promise<number> {
  for await (const _ of watch(session, { timeoutMs: QUORUM_TIMEOUT_MS, throttleMs: POLL_INTERVAL_MS })) {
    const { standing } = await session.call("status", {});
    if (standing?.established === true && standing.primary) return standing.view.members.length;
  }
  const text = `The node runs, but is not in a cluster with quorum yet. "systole status" says what it waits for. If this machine replaces another, check its clock.`;
  throw new SystoleError("no-quorum", text, { category: "unavailable" });
}

async function startProcess(config: NodeConfig, command: Command, who: string) {
  const { ready, logFile } = await startService({
    unit: "systole",
    isDefaultFile: config.file === join(DEFAULT_DIRECTORY, "node.json"),
    command: [...command, "node", config.file],
    logFile: join(config.baseDirectory, "node.log"),
    awaitReady: (exited) => awaitSocket(config, START_TIMEOUT_MS, exited),
  });
  return { session: createSession(ready, who), logFile };
}

interface Service<Ready> {
  readonly unit: string;
  /** The unit reads the same configuration file as `command`. */
  readonly isDefaultFile: boolean;
  readonly command: Command;
  readonly logFile: string;
  /** Waits until the service responds. Undefined if it has not started. */
  awaitReady(exited: AbortSignal | undefined): Promise<Ready | undefined>;
}

/**
 * Starts a service as its systemd unit, or else as a detached process. `logFile` is undefined if it runs as the unit.
 * @throws SystoleError `not-running`
 */
export async function startService<Ready>({ unit, isDefaultFile, command, logFile, awaitReady }: Service<Ready>) {
  const hasUnit = isDefaultFile && existsSync("/run/systemd/system");
  const byUnit = hasUnit && spawnSync("systemctl", ["enable", "--now", unit], { stdio: "ignore" }).status === 0;
  const ready = await awaitReady(byUnit ? undefined : spawnDetached(command, logFile));
  if (ready !== undefined) return { ready, logFile: byUnit ? undefined : logFile };

  const details =
    byUnit || !existsSync(logFile) ? [] : readFileSync(logFile, "utf8").trimEnd().split("\n").slice(-LOG_LINES);
  const text = `The files are written, but the node does not start. Its log says why: ${byUnit ? `journalctl -u ${unit}` : logFile}`;
  throw new SystoleError("not-running", text, { details });
}

/** The returned signal aborts when the process exits. */
function spawnDetached([program, ...args]: Command, logFile: string): AbortSignal {
  const output = openSync(logFile, "a", 0o600);
  const child = spawn(program, args, { detached: true, stdio: ["ignore", output, output] });
  closeSync(output);
  child.unref();
  const exited = new AbortController();
  const abort = (): void => exited.abort();
  child.once("exit", abort).once("error", abort);
  return exited.signal;
}
