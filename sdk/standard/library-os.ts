// The `node:os` that libraries get. It returns placeholders for facts about the machine, where a plugin's own code gets
// an error. Libraries use such facts only for a user agent, a default user name or the size of a buffer.

import os, { homedir } from "./node/os.ts";

export * from "./node/os.ts";
export const release = (): string => "0.0.0";
export const version = (): string => "";
export const userInfo = () => ({ username: "nobody", uid: 65_534, gid: 65_534, homedir: homedir(), shell: null });
export const availableParallelism = (): number => 1;
export const cpus = (): never[] => [];
/** The default memory limit of a plugin. */
export const totalmem = (): number => 128 * 1024 * 1024;

export default { ...os, release, version, userInfo, availableParallelism, cpus, totalmem };
