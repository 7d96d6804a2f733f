// Wraps a guest (a plugin's process) in bubblewrap, as a second barrier in case Deno has a bug. The guest gets
// namespaces of its own, has no network, and sees only its executable and the libraries.
//
// Containers often forbid bubblewrap, so it is tried once. If it fails, guests run without it, and the log says why.

import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { errorText } from "../../os/errors.ts";
import { runTool } from "../../os/programs/run.ts";

const BUBBLEWRAP = "/usr/bin/bwrap";
const SETPRIV = "/usr/bin/setpriv";
const GUEST = "/guest";
/** Generous, because a timeout on a busy machine would disable bubblewrap until the next restart. */
const PROBE_TIMEOUT_MS = 120_000;

/** A command that starts the executable, whose arguments follow; or why there is none. */
export type Bubblewrap = { readonly command: readonly string[] } | { readonly problem: string };

const probed = new Map<string, Promise<Bubblewrap>>();

async function librariesOf(programs: readonly string[]): Promise<string[]> {
  const found = new Set<string>();
  const { stdout } = await runTool(["ldd", ...programs], { timeoutMs: PROBE_TIMEOUT_MS });
  for (const [, file = ""] of stdout.matchAll(/(?:^|\s)(\/\S+)/g)) found.add(file);
  return [...found].filter((file) => existsSync(file)).sort();
}

/** The parent directories of these files, outermost first. */
function parentDirectories(files: readonly string[]): string[] {
  const directories = new Set<string>();
  for (const file of files) {
    for (let directory = dirname(file); directory !== "/"; directory = dirname(directory)) directories.add(directory);
  }
  return [...directories].sort();
}

/**
 * The options that build the guest's file system. They must exist in bubblewrap 0.4, which RHEL 8 and 9 have shipped.
 */
async function commonOptions(executable: string, helpers: readonly string[]): Promise<string[]> {
  const files = [...(await librariesOf([executable, ...helpers])), ...helpers];
  return [
    ...["--die-with-parent", "--new-session", "--chdir", "/"],
    // A directory that a mount creates would be closed to other users.
    ...parentDirectories(files).flatMap((directory) => ["--dir", directory]),
    ...files.flatMap((file) => ["--ro-bind", file, file]),
    // Deno reads /proc/self/exe on the first import of node:crypto, and panics without it.
    ...["--dir", "/proc/self", "--symlink", GUEST, "/proc/self/exe"],
    ...["--ro-bind", executable, GUEST, "--remount-ro", "/"],
  ];
}

function asUser(uid: number): string[] {
  return [SETPRIV, `--reuid=${uid}`, `--regid=${uid}`, "--clear-groups", "--bounding-set=-all", "--inh-caps=-all"];
}

async function withUserNamespace(executable: string): Promise<string[]> {
  return [BUBBLEWRAP, "--unshare-all", ...(await commonOptions(executable, [])), "--", GUEST];
}

/**
 * The command for root, which needs no user namespace (many systems forbid them). The child changes its user inside.
 */
async function withoutUserNamespace(executable: string, uid: number): Promise<string[]> {
  return [
    ...[BUBBLEWRAP, "--unshare-pid", "--unshare-net", "--unshare-ipc", "--unshare-uts", "--unshare-cgroup-try"],
    ...["--cap-drop", "ALL", ...["CAP_SETUID", "CAP_SETGID", "CAP_SETPCAP"].flatMap((right) => ["--cap-add", right])],
    ...(await commonOptions(executable, [SETPRIV])),
    ...["--", ...asUser(uid), "--no-new-privs", "--", GUEST],
  ];
}

/**
 * The ways to run bubblewrap, best first. Root's second way changes the user beforehand, because Ubuntu's AppArmor
 * profile leaves the child no capability to do so.
 */
function methodsFor(executable: string, uid: number): (() => Promise<string[]>)[] {
  if (process.getuid?.() !== 0) return [() => withUserNamespace(executable)];
  return [
    () => withoutUserNamespace(executable, uid),
    async () => [...asUser(uid), "--", ...(await withUserNamespace(executable))],
  ];
}

async function probeBubblewrap(executable: string, uid: number): Promise<Bubblewrap> {
  if (process.platform !== "linux" || !existsSync(BUBBLEWRAP)) return { problem: "bubblewrap is not installed" };
  if (process.getuid?.() === 0 && !existsSync(SETPRIV)) return { problem: "setpriv, which it needs, is not installed" };

  let firstError: unknown;
  for (const method of methodsFor(executable, uid)) {
    try {
      const command = await method();
      const options = { timeoutMs: PROBE_TIMEOUT_MS, allowFailure: true };
      const { code, stderr } = await runTool([...command, "--version"], options);
      if (code === 0) return { command };
      firstError ??= stderr || `exit code ${code}`;
    } catch (error) {
      firstError ??= error;
    }
  }

  return { problem: `bubblewrap does not work here (${errorText(firstError).trim().slice(0, 300)})` };
}

export function bubblewrapFor(executable: string, uid: number): Promise<Bubblewrap> {
  const key = `${executable} ${uid}`;
  const bubblewrap = probed.get(key) ?? probeBubblewrap(executable, uid);
  probed.set(key, bubblewrap);
  return bubblewrap;
}
