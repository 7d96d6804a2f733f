// `node:os`: what holds for every plugin. Facts of the machine throw, because an invented one would mislead a monitor.

import { findCall } from "../call.ts";
import { unavailable } from "../errors.ts";
import { ERRORS, SIGNALS } from "../linux-numbers.ts";
import process from "./process.ts";

const MACHINES: Readonly<Record<string, string>> = { x64: "x86_64", arm64: "aarch64" };

export const EOL = "\n";
export const devNull = "/dev/null";
export const constants = { signals: SIGNALS, errno: ERRORS };
export const platform = (): string => process.platform;
export const arch = (): string => process.arch;
export const machine = (): string => MACHINES[process.arch] ?? process.arch;
export const type = (): string => "Linux";
export const endianness = (): string => "LE";
export const homedir = (): string => "/nonexistent";
export const tmpdir = (): string => "/tmp";
/** The name of the cluster node, during a call. */
export const hostname = (): string => findCall()?.context.node ?? "localhost";

export const release = unavailable("os.release", "Read /proc/sys/kernel/osrelease.");
export const version = unavailable("os.version", "Read /proc/sys/kernel/version.");
export const userInfo = unavailable("os.userInfo", "Run `id`.");
export const availableParallelism = unavailable("os.availableParallelism", "Run `nproc`.");
export const cpus = unavailable("os.cpus", "Read /proc/cpuinfo.");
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
