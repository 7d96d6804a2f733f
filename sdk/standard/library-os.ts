// `node:os` for libraries. They put these facts into a user agent or a default user name, so they get placeholders where a plugin's own code gets an error.

import os, { PLACEHOLDERS } from "./node/os.ts";

export * from "./node/os.ts";
export const { release, version, userInfo, availableParallelism, cpus } = PLACEHOLDERS;

export default { ...os, ...PLACEHOLDERS };
