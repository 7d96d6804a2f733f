// The `node:os` that libraries get. It returns placeholders for facts about the machine, where a plugin's own code gets
// an error. Libraries use such facts only for a user agent, a default user name or the size of a buffer.

import os, { PLACEHOLDERS } from "./node/os.ts";

export * from "./node/os.ts";
export const { release, version, userInfo, availableParallelism, cpus } = PLACEHOLDERS;
/** The default memory limit of a plugin. */
export const totalmem = (): number => 128 * 1024 * 1024;

export default { ...os, ...PLACEHOLDERS, totalmem };
