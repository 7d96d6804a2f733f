// Maps a transport's failure to open to an error code, and names the process that holds a port in use.

import { basename } from "node:path";
import { type ErrorCode, errorText, systemCode } from "../../os/errors.ts";
import { allPids, descriptorsOf, procLink, procText } from "../../os/processes/proc.ts";
import { PluginError } from "../../plugin-host/plugin-error.ts";

const CLUSTER_STACKS: Readonly<Record<string, string>> = {
  corosync: "Corosync",
  heartbeat: "Heartbeat",
  aisexec: "OpenAIS",
  pacemakerd: "Pacemaker",
};

/** The system error behind what `openTransport` threw, or "". */
export function bindCode(error: unknown): string {
  return (error instanceof Error && systemCode(error.cause)) || systemCode(error);
}

/** `error` is what `openTransport` threw. */
export function transportFailure(
  error: unknown,
  transport: string,
): { readonly code: ErrorCode; readonly message: string } {
  const cause = error instanceof Error ? error.cause : undefined;
  const system = bindCode(error);
  const message = errorText(error);
  if (error instanceof PluginError) return { code: "plugin-invalid", message };

  switch (system) {
    case "EADDRINUSE": {
      const holder = portHolder(cause instanceof Error ? cause : error);
      const stack = holder === undefined ? undefined : CLUSTER_STACKS[holder.name];
      if (holder === undefined) return { code: "port-used", message };
      const who = `${stack ?? holder.name} (process ${holder.pid})`;
      const rule =
        stack === undefined ? "" : ` A machine belongs to one cluster manager; two could disagree about who is alive.`;
      return {
        code: stack === undefined ? "port-used" : "other-cluster",
        message: `${message} It is used by ${who}.${rule}`,
      };
    }
    case "EACCES":
    case "EPERM":
      return { code: "port-permission", message };
    case "EADDRNOTAVAIL":
      return { code: "address-missing", message };
    default:
      return {
        code: "socket-failed",
        message: `The transport ${transport} cannot be opened, so the node does not start: ${message}`,
      };
  }
}

/** The process that holds the UDP port named in a `bind` error, if it is visible. */
function portHolder(error: unknown): { readonly pid: number; readonly name: string } | undefined {
  if (!(error instanceof Error && "port" in error && typeof error.port === "number")) return undefined;
  const inodes = socketsOf(error.port);
  if (inodes.size === 0) return undefined;

  const holdsPort = (pid: number): boolean =>
    descriptorsOf(pid).some((descriptor) => inodes.has(procLink(`${pid}/fd/${descriptor}`) ?? ""));
  const pid = allPids().find(holdsPort);
  const name = pid && processName(pid);
  return pid && name ? { pid, name } : undefined;
}

/** Inodes of the sockets that are bound to a port. Source: the columns of /proc/net/udp, proc(5). */
function socketsOf(port: number): Set<string> {
  const inodes = new Set<string>();
  const hex = port.toString(16).toUpperCase().padStart(4, "0");
  for (const file of ["net/udp", "net/udp6"]) {
    for (const line of procText(file)?.split("\n").slice(1) ?? []) {
      const columns = line.trim().split(/\s+/);
      if (columns[1]?.endsWith(`:${hex}`) === true && columns[9] !== undefined) inodes.add(`socket:[${columns[9]}]`);
    }
  }
  return inodes;
}

function processName(pid: number): string | undefined {
  const name = procText(`${pid}/comm`)?.trim();
  // Node.js 24 gives all its processes this name.
  return name === "MainThread" ? basename(procLink(`${pid}/exe`) ?? "") : name;
}
