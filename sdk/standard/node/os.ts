// `node:os`: fixed values that reveal nothing of the machine.

import { findCall } from "../call.ts";
import { unavailable } from "../errors.ts";
import process from "./process.ts";

export const EOL = "\n";
export const devNull = "/dev/null";
/** The numbers that are the same on every Linux. */
export const constants = {
  signals: { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGABRT: 6, SIGKILL: 9, SIGPIPE: 13, SIGALRM: 14, SIGTERM: 15 },
  errno: {},
};
export const platform = (): string => process.platform;
export const arch = (): string => process.arch;
export const machine = (): string => "unknown";
export const type = (): string => "Linux";
export const release = (): string => "0.0.0";
export const version = (): string => "";
export const endianness = (): string => "LE";
export const homedir = (): string => "/nonexistent";
export const tmpdir = (): string => "/tmp";
/** The name of the cluster node, during a call. */
export const hostname = (): string => findCall()?.context.node ?? "localhost";
export const userInfo = () => ({ username: "nobody", uid: 65_534, gid: 65_534, homedir: homedir(), shell: null });
export const availableParallelism = (): number => 1;
export const cpus = (): never[] => [];

// An invented measurement would mislead a monitor.
export const networkInterfaces = unavailable("os.networkInterfaces", "Run `ip -json address`.");
export const loadavg = unavailable("os.loadavg", "Read /proc/loadavg.");
export const uptime = unavailable("os.uptime", "Read /proc/uptime.");
export const freemem = unavailable("os.freemem", "Read /proc/meminfo.");
export const totalmem = unavailable("os.totalmem", "Read /proc/meminfo.");

export default {
  EOL,
  devNull,
  constants,
  platform,
  arch,
  machine,
  type,
  release,
  version,
  endianness,
  homedir,
  tmpdir,
  hostname,
  userInfo,
  availableParallelism,
  cpus,
  networkInterfaces,
  loadavg,
  uptime,
  freemem,
  totalmem,
};
