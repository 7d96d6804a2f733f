// Creates and locks a node's state directory, and issues incarnation numbers. Refuses the directory of another cluster
// manager.

import { existsSync, linkSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { ProcessIdentity } from "../../sdk/mod.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import { writeFileAtomic } from "./atomic-file.ts";
import { type ErrorCode, errorText, SystoleError, systemCode } from "./errors.ts";
import { bootId, lives, processFacts } from "./processes/find.ts";

/** Taking the lock may need several tries: two processes that start at once may each find the lock of a dead third. */
const LOCK_TRIES = 3;

const LOCK_FILE = "lock";
const INCARNATION_FILE = "incarnation";

/** Files that identify the directories of other cluster managers. */
const OTHER_STACKS: readonly { readonly pattern: RegExp; readonly name: string }[] = [
  { pattern: /^ringid_/, name: "Corosync" },
  { pattern: /^(cib\.xml|cib-\d+\.raw)$/, name: "Pacemaker" },
  { pattern: /^(hb_uuid|hostcache|hb_generation)$/, name: "Heartbeat" },
];

/** How errors name each program's directory, and the way to choose another. */
const WORDING = {
  node: { directory: "The state directory", choose: 'Set "stateDirectory" to' },
  arbiter: { directory: "The directory", choose: "Give --dir" },
};
type Owner = keyof typeof WORDING;

export interface StateDirectory {
  /** Larger than every earlier incarnation in this directory. */
  readonly incarnation: Incarnation;
  /** Releases the lock. Idempotent. */
  release(): void;
}

/**
 * Locks the directory and starts a new incarnation.
 * @throws SystoleError `already-running`, `other-cluster`, `directory-unwritable`, `directory-permission`,
 * `disk-read-only`, `disk-full`.
 */
export function lockStateDirectory(path: string, nowEpochMs: number, owner: Owner = "node"): StateDirectory {
  try {
    makeDirectories(path);
    refuseOtherStack(path, owner);
    const lock = takeLock(path);
    try {
      return { incarnation: nextIncarnation(path, nowEpochMs), release: () => releaseLock(path, lock) };
    } catch (error) {
      releaseLock(path, lock);
      throw error;
    }
  } catch (error) {
    throw error instanceof SystoleError ? error : unusable(path, owner, error);
  }
}

/**
 * Like `mkdir -p`. The `recursive` option of Node.js would loop forever on a file system that answers ENOENT for a new
 * name, such as /proc.
 */
function makeDirectories(path: string): void {
  if (existsSync(path)) return;

  makeDirectories(dirname(path));
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    if (systemCode(error) !== "EEXIST") throw error;
  }
}

function unusable(path: string, owner: Owner, error: unknown): SystoleError {
  const [code, remedy] = causeAndRemedy(systemCode(error), path, owner);
  const text = `${WORDING[owner].directory} ${path} cannot be used, so the ${owner} does not start (${errorText(error)}). ${remedy}`;
  return new SystoleError(code, text);
}

function causeAndRemedy(system: string, path: string, owner: Owner): readonly [ErrorCode, string] {
  switch (system) {
    case "EACCES":
    case "EPERM":
      return ["directory-permission", `Make the user that runs the ${owner} its owner: "chown USER ${path}".`];
    case "EROFS":
      return [
        "disk-read-only",
        `Its file system is mounted read-only: remount it read-write, and check the kernel log for the cause.`,
      ];
    case "ENOSPC":
    case "EDQUOT":
      return ["disk-full", `Free some space there.`];
    default:
      return ["directory-unwritable", `${WORDING[owner].choose} a directory that can be created and written.`];
  }
}

function refuseOtherStack(path: string, owner: Owner): void {
  for (const file of readdirSync(path)) {
    const other = OTHER_STACKS.find((stack) => stack.pattern.test(file));
    if (other === undefined) continue;
    throw new SystoleError(
      "other-cluster",
      `${WORDING[owner].directory} ${path} is in use by ${other.name} (it has ${file}), so the ${owner} does not start. ${WORDING[owner].choose} one of its own.`,
    );
  }
}

/**
 * Takes the lock, and returns its content: this process's pid, start time and boot id. The file is written under
 * another name and then linked, so that it appears complete or not at all. The lock of a dead process is removed.
 */
function takeLock(path: string): string {
  const file = join(path, LOCK_FILE);
  const own = `${process.pid} ${processFacts(process.pid)?.startTicks ?? 0} ${bootId() ?? "unknown"}\n`;
  const temporaryFile = `${file}.${process.pid}`;
  try {
    writeFileSync(temporaryFile, own, { mode: 0o600, flush: true });
    for (let tries = 0; tries < LOCK_TRIES; tries += 1) {
      if (tryLink(temporaryFile, file)) return own;
      const found = readOr(file, "");
      const holder = parseHolder(found);
      if (holder !== undefined && holder.pid !== process.pid && lives(holder)) throw alreadyRunning(path, holder);
      removeStale(file, found);
    }
  } finally {
    rmSync(temporaryFile, { force: true });
  }
  throw new SystoleError(
    "already-running",
    `Several processes start in ${path} at once, so this one does not. Start it again.`,
  );
}

/** The running process that has locked the directory. Changes nothing. */
export function lockHolder(path: string): ProcessIdentity | undefined {
  const holder = parseHolder(readOr(join(path, LOCK_FILE), ""));
  return holder !== undefined && lives(holder) ? holder : undefined;
}

function alreadyRunning(path: string, holder: ProcessIdentity): SystoleError {
  return new SystoleError(
    "already-running",
    `A node runs already in ${path}: process ${holder.pid}, started ${startedWhen(holder)}. Stop it first ("systole stop" or "kill ${holder.pid}"). A second node needs its own "stateDirectory".`,
  );
}

/** Clock ticks a second in /proc, equal on every Linux: sysconf(_SC_CLK_TCK). */
const TICKS_PER_SECOND = 100;

function startedWhen({ startTicks }: ProcessIdentity): string {
  const uptimeSeconds = Number(readOr("/proc/uptime", "").split(" ")[0] ?? "NaN");
  const epochMs = Date.now() - (uptimeSeconds - startTicks / TICKS_PER_SECOND) * 1000;
  return Number.isFinite(epochMs) ? new Date(epochMs).toISOString() : "at an unknown time";
}

function parseHolder(text: string): ProcessIdentity | undefined {
  const [pid = "", startTicks = "", boot = ""] = text.trim().split(" ");
  if (!/^\d+$/.test(pid) || !/^\d+$/.test(startTicks)) return undefined;
  return { pid: Number(pid), startTicks: Number(startTicks), bootId: boot };
}

function tryLink(from: string, to: string): boolean {
  try {
    linkSync(from, to);
    return true;
  } catch (error) {
    if (systemCode(error) === "EEXIST") return false;
    throw error;
  }
}

/** Moves a dead process's lock aside. Restores it if another process was faster and the lock is live by now. */
function removeStale(file: string, stale: string): void {
  const aside = `${file}.stale.${process.pid}`;
  try {
    renameSync(file, aside);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return;
    throw error;
  }
  if (readOr(aside, "") !== stale) tryLink(aside, file);
  rmSync(aside, { force: true });
}

function releaseLock(path: string, own: string): void {
  const file = join(path, LOCK_FILE);
  if (readOr(file, "") === own) rmSync(file, { force: true });
}

/** The start time, unless the clock has gone back: peers accept only an incarnation that is larger than the last. */
function nextIncarnation(path: string, nowEpochMs: number): Incarnation {
  const file = join(path, INCARNATION_FILE);
  const before = Number(readOr(file, "0").trim());
  const incarnation = Math.max(nowEpochMs, Number.isSafeInteger(before) ? before + 1 : 0);
  writeFileAtomic(file, `${incarnation}\n`, { mode: 0o600, durable: true });
  return incarnation;
}

function readOr(file: string, fallback: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if (systemCode(error) === "ENOENT") return fallback;
    throw error;
  }
}
