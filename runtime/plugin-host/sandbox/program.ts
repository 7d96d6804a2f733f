// Builds the command line of a plugin's process (the guest): Deno without permissions or, where there is no Deno,
// Node.js, which is reported as "not sandboxed".
//
// The guest's source is passed as a `data:` URL and the executable as a descriptor, so the unprivileged user needs no
// access to the installation.

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { given } from "../../kernel/objects.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { releaseModule } from "../package/release-module.ts";
import { bubblewrapFor } from "./bubblewrap.ts";
import { type Debugging, waitForDebugger } from "./debugging.ts";
import { type GuestUser, probePrivilegeDrop } from "./privileges.ts";

export type Confinement = "sandboxed" | "not sandboxed";

export interface GuestLimits {
  /** The guest's user and group if the host is root. */
  readonly uid: number;
  readonly gid: number;
  /** The limit of V8's heap. The process's total memory is polled by the host. */
  readonly heapMiB: number;
  /** Use bubblewrap where it works. */
  readonly wall: boolean;
  /** Wait for a debugger. That needs the host's network, so it disables bubblewrap. */
  readonly debugging?: Debugging;
}

export interface GuestProgram {
  readonly confinement: Confinement;
  /** For status and log: `deno, user 65534`. */
  readonly description: string;
  /** The host opens it, and the child executes it as descriptor 3. Not used with bubblewrap. */
  readonly executable?: string;
  readonly command: readonly [string, ...string[]];
  /** Default: this process's user. */
  readonly user?: GuestUser;
  /** Default: `LINE_LIMIT_BYTES`. */
  readonly lineLimitBytes?: number;
  /** It runs as root, because privileges cannot be dropped. */
  readonly isRoot?: boolean;
  readonly env: Readonly<Record<string, string>>;
  /** It waits for a debugger, and may pause indefinitely. */
  readonly debugging?: Debugging;
}

export const NOBODY = 65_534;
/** Executes descriptor 3, regardless of access to the file's directory. */
const INHERITED = "/proc/self/fd/3";

const NO_GRANTS = ["read", "write", "net", "env", "run", "ffi", "sys", "import"].map((grant) => `--deny-${grant}`);
const DENO_OPTIONS = [
  ...["run", "--quiet", "--no-prompt", "--no-config", "--no-lock", "--no-npm", "--no-remote", "--cached-only"],
  ...["--no-code-cache", ...NO_GRANTS],
];
/** Disables Deno's update check and cache. */
const DENO_ENVIRONMENT = {
  DENO_NO_UPDATE_CHECK: "1",
  DENO_DIR: "/nonexistent",
  NO_COLOR: "1",
  // Otherwise the memory of parsing a large bundle is never reused.
  MALLOC_ARENA_MAX: "1",
  // Makes Deno return free memory at SIGUSR2 (memory.ts).
  DENO_USR2_MEMORY_TRIM: "1",
};

/**
 * V8's options for a heap of this size. Without `--optimize-for-size`, a busy plugin keeps some 60 MiB of garbage,
 * which counts against its memory limit.
 */
export function heapOptions(heapMiB: number): string[] {
  return [`--max-old-space-size=${heapMiB}`, "--optimize-for-size"];
}

/** The guest's code, bundled into one module. */
export function guestSource(): Promise<string> {
  const settings = { external: ["node:*"], target: "es2023", minify: true };
  return releaseModule("runtime/plugin-host/sandbox/guest/main.ts", "guest.mjs", settings);
}

/** The Deno binary of the optional npm package for this platform, if installed. */
export function findDeno(): string | undefined {
  const require = createRequire(import.meta.url);
  const platform = process.platform === "linux" ? `linux-${process.arch}-glibc` : `${process.platform}-${process.arch}`;
  const file = tryOrUndefined(() => join(dirname(require.resolve(`@deno/${platform}/package.json`)), "deno"));
  return file !== undefined && existsSync(file) ? file : undefined;
}

function address(source: string): string {
  return `data:text/javascript;base64,${Buffer.from(source).toString("base64")}`;
}

/** Builds the command line of a guest. `deno` is the path of Deno, or undefined to use Node.js. */
export async function guestProgram(deno: string | undefined, limits: GuestLimits): Promise<GuestProgram> {
  const source = await guestSource();
  const executable = deno ?? process.execPath;
  const env = deno === undefined ? {} : DENO_ENVIRONMENT;
  const { debugging } = limits;
  const bubblewrap =
    limits.wall && debugging === undefined
      ? await bubblewrapFor(executable, limits.uid)
      : { problem: "it is disabled" };

  const heap = heapOptions(limits.heapMiB);
  const inspect = debugging === undefined ? [] : [await waitForDebugger()];
  // With --quiet, Deno does not print the debugger's address.
  const options = debugging === undefined ? DENO_OPTIONS : DENO_OPTIONS.filter((option) => option !== "--quiet");
  const args =
    deno === undefined
      ? [...heap, "--disallow-code-generation-from-strings", ...inspect, "--input-type=module", "--eval", source]
      : [...options, ...inspect, `--v8-flags=${heap.join()},--disallow-code-generation-from-strings`, address(source)];

  const what = deno === undefined ? "Node child process" : "Deno";
  const confinement = deno === undefined ? "not sandboxed" : "sandboxed";
  if (!("problem" in bubblewrap)) {
    const [first = "", ...rest] = [...bubblewrap.command, ...args];
    const who = process.getuid?.() === 0 ? `, user ${limits.uid}` : "";
    return { confinement, description: `${what}${who}, bubblewrap`, command: [first, ...rest], env };
  }

  const rights = await probePrivilegeDrop({ uid: limits.uid, gid: limits.gid });
  const program = process.platform === "linux" ? INHERITED : executable;
  const [first = program, ...rest] = [...rights.command, program, ...args];
  const who = rights.description === "" ? "" : `, ${rights.description}`;
  return {
    confinement,
    description: `${what}${who} (without bubblewrap: ${bubblewrap.problem})`,
    executable,
    command: [first, ...rest],
    ...given({ user: rights.user, debugging }),
    isRoot: rights.isRoot,
    env,
  };
}
