// Starts the node's helper processes, each with an IPC channel.

import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { startUnprotected } from "../scheduling-priority.ts";

const SOURCES = { spawner: "../programs/spawner/main.ts", "file-helper": "../files/helper-main.ts" } as const;

/** A small heap and few threads: a helper holds little, and each fork copies its page tables. */
const NODE_FLAGS = ["--max-semi-space-size=1", "--v8-pool-size=1"];

export function startHelper(name: keyof typeof SOURCES, args: string[], env: NodeJS.ProcessEnv = {}): ChildProcess {
  const entryPoint = import.meta.url.endsWith(".ts")
    ? ["--import", import.meta.resolve("tsx"), fileURLToPath(new URL(SOURCES[name], import.meta.url))]
    : [fileURLToPath(new URL(`./${name}.mjs`, import.meta.url))];

  return startUnprotected(() =>
    spawn(process.execPath, [...NODE_FLAGS, ...entryPoint, ...args], {
      cwd: "/",
      env,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      serialization: "advanced",
      detached: true,
    }),
  );
}
