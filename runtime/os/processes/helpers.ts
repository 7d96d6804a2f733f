// Starts the node's helper processes, each with a channel for messages: the spawner, which starts programs for a busy
// node, and the file helper, which makes file system calls that may hang.

import { Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { type SpawnedProcess, spawnProcess } from "../programs/spawn.ts";
import { startUnprotected } from "../scheduling-priority.ts";
import { CHANNEL_DESCRIPTOR, openChannel } from "./helper-channel.ts";

const SOURCES = { spawner: "../programs/spawner/main.ts", "file-helper": "../files/helper-main.ts" } as const;

/** A small heap and few threads: a helper holds little. */
const NODE_FLAGS = ["--max-semi-space-size=1", "--v8-pool-size=1"];

export interface Helper<Outgoing> {
  readonly process: SpawnedProcess;
  /** Undefined if the start has failed. */
  readonly channel: Socket | undefined;
  send(message: Outgoing): void;
}

export function startHelper<Incoming, Outgoing>(
  name: keyof typeof SOURCES,
  { args, env = {} }: { readonly args: readonly string[]; readonly env?: Readonly<Record<string, string>> },
  receive: (message: Incoming) => void,
): Helper<Outgoing> {
  // From the sources, a helper runs through tsx. In a build, it is a bundle beside this file.
  const entryPoint = import.meta.url.endsWith(".ts")
    ? ["--import", import.meta.resolve("tsx"), fileURLToPath(new URL(SOURCES[name], import.meta.url))]
    : [fileURLToPath(new URL(`./${name}.mjs`, import.meta.url))];

  const command = { file: process.execPath, args: [...NODE_FLAGS, ...entryPoint, ...args], env, directory: "/" };
  const child = startUnprotected(() => spawnProcess({ ...command, stdio: ["ignore", "ignore", "ignore", "pipe"] }));

  const channel = child.pid === undefined ? undefined : child.stdio[CHANNEL_DESCRIPTOR];
  if (!(channel instanceof Socket)) return { process: child, channel: undefined, send: () => undefined };
  return { process: child, channel, send: openChannel(channel, receive) };
}
