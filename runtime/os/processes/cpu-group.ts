// Leaves a CPU control group that forbids real-time priority. A kernel with real-time group scheduling, such as RHEL
// 8's, refuses real-time priority even to root in a CPU control group. systemd puts all services into such groups once
// any unit has a CPU setting.

import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { succeeds, tryOrUndefined } from "../best-effort.ts";
import { procText } from "./proc.ts";

/**
 * Moves this process to the root CPU group if its own has no real-time budget, and returns whether it did. A quota is
 * never evaded. Only control groups of version 1 allow this without leaving the unit.
 */
export function leaveCpuGroup(groups = procText("self/cgroup") ?? "", hierarchy = "/sys/fs/cgroup/cpu"): boolean {
  const setting = (path: string, name: string) =>
    tryOrUndefined(() => readFileSync(join(hierarchy, path, name), "utf8").trim());
  const hasQuota = (path: string): boolean =>
    path !== "/" && (Number(setting(path, "cpu.cfs_quota_us")) > 0 || hasQuota(dirname(path)));

  const group = /^\d+:(?:\w+,)*cpu(?:,\w+)*:(\/.+)$/m.exec(groups)?.[1];
  if (group === undefined || setting(group, "cpu.rt_runtime_us") !== "0" || hasQuota(group)) return false;

  return succeeds(() => writeFileSync(join(hierarchy, "cgroup.procs"), `${process.pid}`));
}
