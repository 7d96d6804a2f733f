// Makes this machine a remote node: writes its key and configuration, starts the daemon, and gives the key to the
// member that has issued the token.

import { existsSync } from "node:fs";
import { connect } from "node:net";
import { join, resolve } from "node:path";
import { Compile } from "typebox/schema";
import { newKey } from "../../node/config/key.ts";
import { formatNodeFile } from "../../node/config/node-file.ts";
import { loadRemoteConfig, parseRemoteConfig, type RemoteConfig } from "../../node/config/remote-config.ts";
import { readRemoteKey, writeRemoteKey } from "../../node/remote/key-file.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { hasCode, refused, SystoleError } from "../../os/errors.ts";
import { DEFAULT_DIRECTORY, DEFAULT_REMOTE_CONFIG } from "../../os/paths.ts";
import { poll } from "../../os/poll.ts";
import {
  type RemoteDescription,
  readToken,
  remoteDescriptionSchema,
  remoteJoinIdentity,
  remoteOutcomeSchema,
  type Token,
} from "../../protocol/joining.ts";
import { callInviter } from "../cluster/join-request.ts";
import { type Command, startService } from "../cluster/launch.ts";
import { type Setting, withSettings } from "../cluster/settings.ts";
import { makeDirectory } from "../cluster/setup.ts";

/** A daemon starts within seconds. On timeout it is left running. */
const START_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 100;
const KEY = "remote.key";
const INVITE = "systole remote invite NAME";

const isDescription = Compile(remoteDescriptionSchema);
const isOutcome = Compile(remoteOutcomeSchema);

export interface RemoteJoinOptions {
  /** Where to write the files. */
  readonly directory?: string;
  /** For a new configuration file. */
  readonly settings?: readonly Setting[];
  /** False only writes the files, unless the daemon runs already. Default: true. */
  readonly start?: boolean;
  /** How to run the `systole` program if systemd does not start the daemon. */
  readonly command?: Command;
}

export interface JoinedRemoteNode {
  readonly cluster: string;
  readonly node: string;
  readonly file: string;
  /**
   * `written`: the daemon does not run, so the cluster has not been told, and the token is still valid. `joined`: the
   * cluster has the key, but is not connected.
   */
  readonly state: "written" | "joined" | "online";
  /** Present if this call has started the daemon, and not as the systemd unit. */
  readonly logFile?: string;
}

/**
 * Joins with a token. On a machine that is this remote node already, it replaces the key. After a failure, it can be
 * repeated with the same token.
 */
export async function joinAsRemote(tokenText: string, options: RemoteJoinOptions = {}): Promise<JoinedRemoteNode> {
  const token = readToken(tokenText);
  if (token === undefined)
    throw new SystoleError("usage", `This is not a token. Copy the whole token that "systole remote add" printed.`);

  const description = await describeInvitation(token);
  if ("refused" in description) throw refused("refused", `${description.refused} Nothing was changed.`);

  const config = writeFiles(description, options);
  const result = { cluster: config.cluster, node: config.node, file: config.file };
  const isRunning = await isListening(config);
  if (!isRunning && options.start === false) return { ...result, state: "written" };

  const logFile = isRunning ? undefined : await startDaemon(config, options.command ?? ["systole"]);
  const state = (await replaceKey(token, config)) ? "online" : "joined";
  return { ...result, state, ...(logFile !== undefined && { logFile }) };
}

export function describeInvitation(token: Token) {
  const call = { identity: remoteJoinIdentity(token.secret), request: { step: "describe" }, invite: INVITE };
  return callInviter(token, call, isDescription);
}

/** Writes the configuration and a key, unless this node has them already. */
function writeFiles({ cluster, node, port }: RemoteDescription, options: RemoteJoinOptions): RemoteConfig {
  const { settings = [] } = options;
  const directory = resolve(options.directory ?? DEFAULT_DIRECTORY);
  const file = join(directory, "remote.json");
  const memberFile = join(directory, "node.json");
  if (existsSync(memberFile))
    throw refused("file-exists", `${memberFile} exists: this machine is a member of a cluster. Nothing was changed.`);

  const paths =
    directory === DEFAULT_DIRECTORY
      ? { stateDirectory: "/var/lib/systole-remote" }
      : { stateDirectory: "state", socket: "control.sock" };
  const text = formatNodeFile(withSettings({ cluster, node, listen: { port }, keyFile: KEY, ...paths }, settings));
  const isNew = !existsSync(file);
  const config = isNew ? parseRemoteConfig(text, file) : loadRemoteConfig(file);
  if (config.cluster !== cluster || config.node !== node) {
    const how = `If it has left, stop its daemon, and delete ${file}, ${config.keyFile} and ${config.stateDirectory}`;
    const text = `This machine is ${config.node} of ${config.cluster}, but the token is for ${node} of ${cluster}. Nothing was changed. ${how}.`;
    throw refused("file-exists", text);
  }

  makeDirectory(directory);
  makeDirectory(config.stateDirectory);
  // The daemon needs a key to start. This key is provisional: `replaceKey` creates the key that the cluster gets.
  if (!hasKey(config)) writeRemoteKey(config.keyFile, newKey());
  if (isNew) writeFileAtomic(file, text, { mode: 0o600, durable: true });
  return config;
}

function hasKey({ keyFile }: RemoteConfig): boolean {
  try {
    readRemoteKey(keyFile);
    return true;
  } catch (error) {
    if (hasCode(error, "key-unreadable", "key-permissions", "key-invalid")) return false;
    throw error;
  }
}

function isListening({ listen: { address = "127.0.0.1", port } }: RemoteConfig): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, timeout: START_TIMEOUT_MS });
    const finish = (isOpen: boolean) => (): void => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.once("connect", finish(true)).once("error", finish(false)).once("timeout", finish(false));
  });
}

async function startDaemon(config: RemoteConfig, command: Command): Promise<string | undefined> {
  const { logFile } = await startService({
    unit: "systole-remote",
    isDefaultFile: config.file === DEFAULT_REMOTE_CONFIG,
    command: [...command, "remote", "run", config.file],
    logFile: join(config.baseDirectory, "remote.log"),
    awaitReady: (signal) =>
      poll(() => isListening(config), { intervalMs: POLL_INTERVAL_MS, timeoutMs: START_TIMEOUT_MS, signal }),
  });
  return logFile;
}

/**
 * Writes a new key and sends it to the cluster. No restart is needed: the daemon reads its key for each connection, and
 * the member that owns the connection dials again with the new key. Resolves with whether the node is online.
 */
async function replaceKey(token: Token, { keyFile, node }: RemoteConfig): Promise<boolean> {
  const former = readRemoteKey(keyFile);
  const key = newKey();
  writeRemoteKey(keyFile, key);

  const uncertain = `The cluster may have another key than this machine now, and could not reconnect. Run "systole remote invite ${node}" on a member, and join again.`;
  const request = { step: "finish", key: Buffer.from(key).toString("hex") };
  const call = { identity: remoteJoinIdentity(token.secret), request, invite: INVITE };
  const outcome = await callInviter(token, call, isOutcome).catch((error: unknown) => {
    throw error instanceof SystoleError ? new SystoleError(error.code, error.message, { details: [uncertain] }) : error;
  });
  if (!("refused" in outcome)) return outcome.isOnline;
  if (outcome.isUncertain) throw refused("unknown", outcome.refused, [uncertain]);

  writeRemoteKey(keyFile, former);
  throw refused("refused", outcome.refused, ["The cluster is unchanged. Correct this, and run the command again."]);
}
