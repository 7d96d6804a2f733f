// Starts the file helper, a process that makes the file system calls that may hang, with a channel for messages.

import { Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { type SpawnedProcess, spawnProcess } from "../programs/spawn.ts";
import { startUnprotected } from "../scheduling-priority.ts";
import { CHANNEL_DESCRIPTOR, openChannel } from "./helper-channel.ts";

/** A small heap and few threads: a helper holds little. */
const NODE_FLAGS = ["--max-semi-space-size=1", "--v8-pool-size=1"];

export interface Helper<Outgoing> {
  readonly process: SpawnedProcess;
  /** Undefined if the start has failed. */
  readonly channel: Socket | undefined;
  send(message: Outgoing): void;
}

export function startHelper<Incoming, Outgoing>(
  { args, env = {} }: { readonly args: readonly string[]; readonly env?: Readonly<Record<string, string>> },
  receive: (message: Incoming) => void,
): Helper<Outgoing> {
  // From the sources, a helper runs through tsx. In a build, it is a bundle beside this file.
  const entryPoint = import.meta.url.endsWith(".ts")
    ? ["--import", import.meta.resolve("tsx"), fileURLToPath(new URL("../files/helper-main.ts", import.meta.url))]
    : [fileURLToPath(new URL("./file-helper.mjs", import.meta.url))];

  const command = { file: process.execPath, args: [...NODE_FLAGS, ...entryPoint, ...args], env, directory: "/" };
  const child = startUnprotected(() => spawnProcess({ ...command, stdio: ["ignore", "ignore", "ignore", "pipe"] }));

  const channel = child.pid === undefined ? undefined : child.stdio[CHANNEL_DESCRIPTOR];
  if (!(channel instanceof Socket)) return { process: child, channel: undefined, send: () => undefined };
  return { process: child, channel, send: openChannel(channel, receive) };
}
