// Starts the file helper process for an exported agent. Such an agent is a single script, so the helper's source is
// embedded in it. The build puts this module in place of os/processes/helpers.ts.

import { Socket } from "node:net";
import { assert } from "../kernel/assert.ts";
import { NATIVE_VARIABLE } from "../os/files/helper-protocol.ts";
import { CHANNEL_DESCRIPTOR, openChannel } from "../os/processes/helper-channel.ts";
import type { startHelper as startInstalledHelper } from "../os/processes/helpers.ts";
import { spawnProcess } from "../os/programs/spawn.ts";
import { nativeDescriptor } from "./embedded-native.ts";

/** The helper's program. The build defines it. */
declare const FILE_HELPER_SOURCE: string;

export const startHelper: typeof startInstalledHelper = ({ args, env: variables }, receive) => {
  const native = nativeDescriptor();
  assert(native !== undefined, "an agent that may make system calls carries the native module");
  const env = { ...variables, [NATIVE_VARIABLE]: `${CHANNEL_DESCRIPTOR + 1}` };

  // The name stands where a script's path would.
  const command = {
    file: process.execPath,
    args: ["--eval", FILE_HELPER_SOURCE, "file-helper", ...args],
    env,
    directory: "/",
  };
  const child = spawnProcess({ ...command, stdio: ["ignore", "ignore", "ignore", "pipe", native] });

  const channel = child.pid === undefined ? undefined : child.stdio[CHANNEL_DESCRIPTOR];
  if (!(channel instanceof Socket)) return { process: child, channel: undefined, send: () => undefined };
  return { process: child, channel, send: openChannel(channel, receive) };
};
