// Wraps a guest in bubblewrap as a second layer against bugs in Deno: its own namespaces, no network, and only the executable and its libraries.
//
// It is probed once, because containers often forbid it. Guests then run without it, and the log says why.

import { type ExecFileOptions, execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { errorText } from "../../os/errors.ts";
import { startAs } from "../../os/scheduling-priority.ts";

const BUBBLEWRAP = "/usr/bin/bwrap";
const SETPRIV = "/usr/bin/setpriv";
/** Generous, because a timeout on a busy machine would disable bubblewrap until the next restart. */
const TRIAL_TIMEOUT_MS = 120_000;

/** A working bubblewrap command, or why there is none. */
export type Wall =
  | {
      /** Command prefix. The program and its arguments follow. */
      readonly command: readonly string[];
      /** The program's path inside the sandbox. */
      readonly program: string;
    }
  | { readonly problem: string };

const walls = new Map<string, Promise<Wall>>();

function run(program: string, args: readonly string[], options: ExecFileOptions): Promise<string> {
  return new Promise((resolve, reject) => {
    startAs("plugin", () =>
      execFile(program, args, { ...options, encoding: "utf8", timeout: TRIAL_TIMEOUT_MS }, (error, stdout) => {
        if (error === null) resolve(stdout);
        else reject(error);
      }),
    );
  });
}

async function librariesOf(programs: readonly string[]): Promise<string[]> {
  const found = new Set<string>();
  const said = await run("ldd", programs, {});
  for (const [, file = ""] of said.matchAll(/(?:^|\s)(\/\S+)/g)) found.add(file);
  return [...found].filter((file) => existsSync(file)).sort();
}

/** The parent directories of these files, outermost first. */
function foldersOf(files: readonly string[]): string[] {
  const folders = new Set<string>();
  for (const file of files) {
    for (let folder = dirname(file); folder !== "/"; folder = dirname(folder)) folders.add(folder);
  }
  return [...folders].sort();
}

/** As root, bubblewrap needs no user namespace, and the child changes its user inside. */
async function buildWall(executable: string, env: Readonly<Record<string, string>>, uid: number): Promise<Wall> {
  const root = process.getuid?.() === 0;
  const programs = root ? [executable, SETPRIV] : [executable];
  const libraries = await librariesOf(programs);
  const mounts = [
    ...foldersOf(libraries).flatMap((folder) => ["--perms", "0755", "--dir", folder]),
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
  return {
    program: "/guest",
    command: [
      ...[BUBBLEWRAP, "--die-with-parent", "--new-session", ...rights, ...kept, ...mounts],
      ...["--chdir", "/", "--clearenv", ...variables, "--", ...drop, ...(root ? ["--no-new-privs", "--"] : [])],
    ],
  };
}

async function tryWall(executable: string, env: Readonly<Record<string, string>>, uid: number): Promise<Wall> {
  if (process.platform !== "linux" || !existsSync(BUBBLEWRAP)) return { problem: "bubblewrap is not installed" };
  if (process.getuid?.() === 0 && !existsSync(SETPRIV)) return { problem: "setpriv, which it needs, is not installed" };
  try {
    const wall = await buildWall(executable, env, uid);
    if ("problem" in wall) return wall;
    const [command = "", ...args] = wall.command;
    await run(command, [...args, wall.program, "--version"], { env: {} });
    return wall;
  } catch (error) {
    return { problem: `bubblewrap does not work here (${errorText(error).slice(0, 300)})` };
  }
}

export function wallAround(executable: string, env: Readonly<Record<string, string>>, uid: number): Promise<Wall> {
  const key = `${executable} ${uid}`;
  const wall = walls.get(key) ?? tryWall(executable, env, uid);
  walls.set(key, wall);
  return wall;
}
