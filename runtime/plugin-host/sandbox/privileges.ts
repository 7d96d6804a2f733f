// Drops the privileges of a plugin's process (the guest) with `setpriv`. Versions that support it also set a
// parent-death signal. Without `setpriv`, Node.js only changes the user.
//
// The available method is probed once, and shown in the status and the log.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { promisify } from "node:util";
import { errorText } from "../../os/errors.ts";
import { runTool } from "../../os/programs/run.ts";

const SETPRIV = "/usr/bin/setpriv";
/** This executable, also for a user without access to its directory. */
const OWN_PROGRAM = process.platform === "linux" ? "/proc/self/exe" : process.execPath;
/** Generous, because a timeout on a busy machine would disable a working method. */
const PROBE_TIMEOUT_MS = 120_000;

export interface GuestUser {
  readonly uid: number;
  readonly gid: number;
}

export interface PrivilegeDrop {
  /** Prefix of the guest's command line. */
  readonly command: readonly string[];
  /** The user for `spawn`, if the prefix does not change it. */
  readonly user?: GuestUser;
  readonly description: string;
  /** It runs as root, because privileges cannot be dropped. */
  readonly isRoot: boolean;
}

/** An option of setpriv in util-linux 2.33 and later. */
const PARENT_DEATH_SIGNAL = "--pdeathsig=KILL";

/** Tests the options by letting setpriv start itself. */
async function works(options: readonly string[]): Promise<boolean> {
  try {
    await runTool([SETPRIV, ...options, "--", SETPRIV, "--version"], { timeoutMs: PROBE_TIMEOUT_MS });
    return true;
  } catch {
    return false;
  }
}

/** Tries the methods, best first. `isPrivileged`: this process is root. */
async function findPrivilegeDrop(user: GuestUser, isPrivileged: boolean): Promise<PrivilegeDrop> {
  const { uid, gid } = user;
  const drop = isPrivileged ? [`--reuid=${uid}`, `--regid=${gid}`, "--clear-groups", "--bounding-set=-all"] : [];
  const common = [...drop, "--inh-caps=-all", "--no-new-privs"];
  const who = isPrivileged ? `user ${uid}` : "this node's user";
  if (process.platform === "linux" && existsSync(SETPRIV)) {
    for (const options of [[...common, PARENT_DEATH_SIGNAL], common]) {
      if (await works(options))
        return { command: [SETPRIV, ...options, "--"], description: isPrivileged ? who : "", isRoot: false };
    }
  }
  if (!isPrivileged) return { command: [], description: "", isRoot: false };
  try {
    await promisify(execFile)(OWN_PROGRAM, ["--version"], { timeout: PROBE_TIMEOUT_MS, env: {}, cwd: "/", ...user });
    return { command: [], user, description: `${who}, without setpriv`, isRoot: false };
  } catch (error) {
    return { command: [], description: `user root, as it cannot become ${who}: ${errorText(error)}`, isRoot: true };
  }
}

const found = new Map<string, Promise<PrivilegeDrop>>();

export function probePrivilegeDrop(user: GuestUser): Promise<PrivilegeDrop> {
  const isPrivileged = process.getuid?.() === 0;
  const key = `${user.uid} ${user.gid} ${isPrivileged}`;
  const rights = found.get(key) ?? findPrivilegeDrop(user, isPrivileged);
  found.set(key, rights);
  return rights;
}

let parentDeathPrefix: Promise<readonly string[]> | undefined;

/** A command prefix that makes Linux kill a program when this process exits. Empty if setpriv cannot do that. */
export function dieWithParentPrefix(): Promise<readonly string[]> {
  parentDeathPrefix ??= works([PARENT_DEATH_SIGNAL]).then((does) => (does ? [SETPRIV, PARENT_DEATH_SIGNAL, "--"] : []));
  return parentDeathPrefix;
}
