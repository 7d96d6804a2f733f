// Wraps a guest in bubblewrap as a second layer against bugs in Deno: its own namespaces, no network, and only the
// executable and its libraries.
//
// It is probed once, because containers often forbid it. Guests then run without it, and the log says why.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { errorText } from "../../os/errors.ts";

const BUBBLEWRAP = "/usr/bin/bwrap";
const SETPRIV = "/usr/bin/setpriv";
/** Generous, because a timeout on a busy machine would disable bubblewrap until the next restart. */
const PROBE_TIMEOUT_MS = 120_000;

/** A command that starts the executable, whose arguments follow; or why there is none. */
export type Bubblewrap = { readonly command: readonly string[] } | { readonly problem: string };

const probed = new Map<string, Promise<Bubblewrap>>();

const run = promisify(execFile);

async function librariesOf(programs: readonly string[]): Promise<string[]> {
  const found = new Set<string>();
  const { stdout } = await run("ldd", programs, { timeout: PROBE_TIMEOUT_MS });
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

/** As root, bubblewrap needs no user namespace, and the child changes its user inside. */
async function buildCommand(executable: string, env: Readonly<Record<string, string>>, uid: number): Promise<string[]> {
  const root = process.getuid?.() === 0;
  const programs = root ? [executable, SETPRIV] : [executable];
  const libraries = await librariesOf(programs);
  const mounts = [
    ...parentDirectories(libraries).flatMap((directory) => ["--perms", "0755", "--dir", directory]),
    ...libraries.flatMap((file) => ["--ro-bind", file, file]),
    // Deno reads /proc/self/exe on the first import of node:crypto, and panics without it.
    ...["--perms", "0755", "--dir", "/proc/self", "--symlink", "/guest", "/proc/self/exe"],
    ...["--ro-bind", executable, "/guest", ...(root ? ["--ro-bind", SETPRIV, "/setpriv"] : []), "--remount-ro", "/"],
  ];

  const rights = root
    ? ["--unshare-pid", "--unshare-net", "--unshare-ipc", "--unshare-uts", "--unshare-cgroup-try", "--cap-drop", "ALL"]
    : ["--unshare-all"];
  const kept = root ? ["CAP_SETUID", "CAP_SETGID", "CAP_SETPCAP"].flatMap((right) => ["--cap-add", right]) : [];
  const drop = root
    ? ["/setpriv", `--reuid=${uid}`, `--regid=${uid}`, "--clear-groups", "--bounding-set=-all", "--inh-caps=-all"]
    : [];
  const variables = Object.entries(env).flatMap(([name, value]) => ["--setenv", name, value]);

  return [
    ...[BUBBLEWRAP, "--die-with-parent", "--new-session", ...rights, ...kept, ...mounts],
    ...["--chdir", "/", "--clearenv", ...variables, "--", ...drop, ...(root ? ["--no-new-privs", "--"] : [])],
    "/guest",
  ];
}

async function probeBubblewrap(
  executable: string,
  env: Readonly<Record<string, string>>,
  uid: number,
): Promise<Bubblewrap> {
  if (process.platform !== "linux" || !existsSync(BUBBLEWRAP)) return { problem: "bubblewrap is not installed" };
  if (process.getuid?.() === 0 && !existsSync(SETPRIV)) return { problem: "setpriv, which it needs, is not installed" };
  try {
    const command = await buildCommand(executable, env, uid);
    await run(BUBBLEWRAP, [...command.slice(1), "--version"], { env: {}, timeout: PROBE_TIMEOUT_MS });
    return { command };
  } catch (error) {
    return { problem: `bubblewrap does not work here (${errorText(error).slice(0, 300)})` };
  }
}

export function bubblewrapFor(
  executable: string,
  env: Readonly<Record<string, string>>,
  uid: number,
): Promise<Bubblewrap> {
  const key = `${executable} ${uid}`;
  const bubblewrap = probed.get(key) ?? probeBubblewrap(executable, env, uid);
  probed.set(key, bubblewrap);
  return bubblewrap;
}
