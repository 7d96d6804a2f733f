// How a guest of a privileged host becomes nobody. `setpriv` does most: no privileges now or later, and an end together with the host.
// Older ones cannot do the last, and some systems have none: then Node itself starts the guest as another user, which needs no program.
//
// What works is tried once. The words for it go to status and log: nobody is to believe in more than there is.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { promisify } from "node:util";
import { errorText } from "../../os/errors.ts";

const run = promisify(execFile);

const SETPRIV = "/usr/bin/setpriv";
/** This very program, also for a user who may not enter its folder. */
const OWN_PROGRAM = process.platform === "linux" ? "/proc/self/exe" : process.execPath;
/** On a busy machine, a trial that is late would take away what works. */
const TRIAL_TIMEOUT_MS = 120_000;

/** Whom a guest runs as. */
export interface GuestUser {
  readonly uid: number;
  readonly gid: number;
}

/** What takes a guest's rights away here. */
export interface Rights {
  /** What is put before the guest's program. */
  readonly command: readonly string[];
  /** Whom Node starts it as, where nothing before the program sees to it. */
  readonly user?: GuestUser;
  /** What it comes to, in words. */
  readonly description: string;
  /** It runs as root, and nothing here can change that. */
  readonly isRoot: boolean;
}

/** Of setpriv in util-linux 2.33 and later. */
const WITH_HOST = "--pdeathsig=KILL";

/** Whether setpriv works with these options: it is to start itself. */
async function works(options: readonly string[]): Promise<boolean> {
  try {
    await run(SETPRIV, [...options, "--", SETPRIV, "--version"], { timeout: TRIAL_TIMEOUT_MS, env: {} });
    return true;
  } catch {
    return false;
  }
}

/** Tries what there is, the best first. `isPrivileged`: this process is root. */
async function findRights(user: GuestUser, isPrivileged: boolean): Promise<Rights> {
  const { uid, gid } = user;
  const drop = isPrivileged ? [`--reuid=${uid}`, `--regid=${gid}`, "--clear-groups", "--bounding-set=-all"] : [];
  const common = [...drop, "--inh-caps=-all", "--no-new-privs"];
  const who = isPrivileged ? `user ${uid}` : "this node's user";
  if (process.platform === "linux" && existsSync(SETPRIV)) {
    for (const options of [[...common, WITH_HOST], common]) {
      if (await works(options))
        return { command: [SETPRIV, ...options, "--"], description: isPrivileged ? who : "", isRoot: false };
    }
  }
  if (!isPrivileged) return { command: [], description: "", isRoot: false };
  try {
    await run(OWN_PROGRAM, ["--version"], { timeout: TRIAL_TIMEOUT_MS, env: {}, cwd: "/", ...user });
    return { command: [], user, description: `${who}, without setpriv`, isRoot: false };
  } catch (error) {
    return { command: [], description: `user root, as it cannot become ${who}: ${errorText(error)}`, isRoot: true };
  }
}

const found = new Map<string, Promise<Rights>>();

/** What takes the rights of guests away on this machine, tried once. */
export function guestRights(user: GuestUser): Promise<Rights> {
  const isPrivileged = process.getuid?.() === 0;
  const key = `${user.uid} ${user.gid} ${isPrivileged}`;
  const rights = found.get(key) ?? findRights(user, isPrivileged);
  found.set(key, rights);
  return rights;
}

let ending: Promise<readonly string[]> | undefined;

/** What is put before a program so that Linux kills it when this process ends; nothing where setpriv cannot do that. */
export function endingWithHost(): Promise<readonly string[]> {
  ending ??= works([WITH_HOST]).then((does) => (does ? [SETPRIV, WITH_HOST, "--"] : []));
  return ending;
}
