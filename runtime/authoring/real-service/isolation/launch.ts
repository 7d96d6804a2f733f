// Starts a program in the isolation: private Linux namespaces with a copy-on-write view of the machine's files, in
// which `systole conform --real` runs the service. Whatever ends this process ends the PID namespace, and with it all
// of its processes, mounts and networks.

import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { realpath } from "node:fs/promises";
import { mountTable } from "../../../os/files/mounts.ts";
import { procText } from "../../../os/processes/proc.ts";
import { planLayout } from "./layout.ts";
import { isolationScript } from "./script.ts";
import { type Outside, ownNamespaces } from "./verify.ts";

/**
 * Environment variables that are not passed on. They name things that the isolation lacks, or change how Node.js
 * starts.
 */
const DROPPED_VARIABLES = /^(TMPDIR|XDG_RUNTIME_DIR|DBUS_\w+|NODE_OPTIONS|NODE_TEST_CONTEXT|SYSTOLE_SOCKET)$/;
/** Directories that are added to the PATH, since a user's PATH may lack them. */
const SYSTEM_PROGRAMS = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

export interface Isolated {
  /** The process, with an IPC channel and a pipe for stderr. It closes when no process of the isolation is left. */
  readonly child: ChildProcess;
  /** For `isolationProblems`, which the program must call first. */
  readonly outside: Outside;
}

/** Maps every id that this process knows to itself. */
function identityMap(file: "uid_map" | "gid_map"): string {
  return (procText(`self/${file}`) ?? "").replace(/^ *(\d+) +\d+ +(\d+)$/gm, "$1 $1 $2");
}

function environment(): Record<string, string | undefined> {
  const kept = Object.entries(process.env).filter(([name]) => !DROPPED_VARIABLES.test(name));
  const path = [process.env["PATH"], SYSTEM_PROGRAMS].filter(Boolean).join(":");
  return { ...Object.fromEntries(kept), PATH: path };
}

/**
 * Starts `command`. `directories` must be visible inside besides the working directory, even if they are below /tmp.
 */
export async function startIsolated(command: readonly string[], directories: readonly string[]): Promise<Isolated> {
  const directory = process.cwd();
  const needed = await Promise.all([directory, ...directories].map((path) => realpath(path)));
  const layout = await planLayout(mountTable(), needed);

  const label = `systole-${randomUUID()}`;
  const isRoot = process.geteuid?.() === 0;
  const maps = isRoot
    ? { users: identityMap("uid_map"), groups: identityMap("gid_map") }
    : { users: `${process.geteuid?.()} 0 1\n`, groups: `${process.getegid?.()} 0 1\n` };

  const namespaces = [...(isRoot ? [] : ["--map-root-user"]), "--mount", "--net", "--ipc", "--uts", "--pid"];
  // The child runs in its own session, so that it cannot reach the terminal.
  const child = spawn("setpriv", ["--pdeathsig=KILL", "unshare", ...namespaces, "--kill-child", "sh"], {
    env: environment(),
    stdio: ["pipe", "ignore", "pipe", "ipc"],
    detached: true,
  });
  // A broken pipe is ignored, because the child's exit explains the failure better.
  child.stdin?.on("error", () => undefined);
  child.stdin?.end(isolationScript({ layout, label, isRoot, maps, directory, command }));

  return { child, outside: { label, namespaces: ownNamespaces() } };
}
