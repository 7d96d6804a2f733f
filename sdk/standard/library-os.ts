// `node:os` for libraries. They put these facts into a user agent, a default user name or the size of a buffer, so they
// get placeholders where a plugin's own code gets an error.

import os, { PLACEHOLDERS } from "./node/os.ts";

export * from "./node/os.ts";
export const { release, version, userInfo, availableParallelism, cpus } = PLACEHOLDERS;
/** A plugin's default limit. */
export const totalmem = (): number => 128 * 1024 * 1024;

export default { ...os, ...PLACEHOLDERS, totalmem };
