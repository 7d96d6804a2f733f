// Runs a campaign in a capsule: private PID, mount and network namespaces. When its init process exits for any reason, the kernel kills all other processes and
// removes the mounts and networks, so no cleanup is needed.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";

/** Grace period for the campaign's final output after it was asked to stop. */
const SHUTDOWN_MS = 30_000;
const ENTER = ["--mount", "--pid", "--fork", "--kill-child", "--mount-proc"] as const;

/** The reason why a capsule is unavailable, with the remedy, or undefined. */
export function capsuleMissing(): string | undefined {
  const tools = ["unshare", "ip", "nft", "flock", "mount", "hostname"];
  const missing = tools.filter((tool) => spawnSync("sh", ["-c", `command -v ${tool}`]).status !== 0);
  if (missing.length > 0) {
    return `${missing.join(", ")} not found: install util-linux, iproute2, nftables, mount and hostname`;
  }
  const tried = spawnSync("unshare", [...ENTER, "sh", "-c", "mount -t tmpfs tmpfs /mnt && unshare --net ip link"]);
  return tried.status === 0 ? undefined : "namespaces cannot be made here: needs root and CAP_SYS_ADMIN";
}

/** Runs a program of this project in a capsule, and returns its exit code. SIGINT and SIGTERM ask it to stop. */
export async function runInCapsule(program: string, args: readonly string[]): Promise<number> {
  // EOF on its stdin is the stop signal, which arrives even if this process is killed.
  const child = spawn("unshare", [...ENTER, process.execPath, "--import", "tsx", program, ...args], {
    stdio: ["pipe", "inherit", "inherit"],
    detached: true,
  });
  let timer: NodeJS.Timeout | undefined;
  const end = (): void => {
    child.stdin.end();
    timer ??= setTimeout(() => child.kill("SIGKILL"), SHUTDOWN_MS);
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, end);
  const [code] = await once(child, "exit");
  clearTimeout(timer);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.off(signal, end);
  return typeof code === "number" ? code : 1;
}

/** Called inside the capsule. Hides the host's named network namespaces, so that names cannot collide. Calls `onEnd` on a stop request. */
export function initCapsule(onEnd: () => void): void {
  const made = spawnSync("sh", ["-c", "mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns"], { encoding: "utf8" });
  if (made.status !== 0) throw new Error(`The networks have no place of their own: ${made.stderr}`);
  process.stdin.on("end", onEnd).resume();
}
