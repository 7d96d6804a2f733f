// Process marks: identify a node's processes even when the node is dead and they have detached. Each process carries a
// number, and a registry file says whose number it is.
//
// A program may overwrite its environment (nginx, redis), leave its session and be adopted by pid 1. But children
// inherit resource limits, and the limit on file locks has had no effect since Linux 2.4, so programs leave it alone. A
// node stores its number there at startup. A service carries the node's number together with its own.
// The file (one for each incarnation) lists the node's environment variables as digests, because they may be secrets. A
// fence device on another node uses them to find the number of its target.

import { createHash, randomInt } from "node:crypto";
import { lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import * as Type from "typebox";
import { Compile } from "typebox/compile";
import { systemCode } from "../errors.ts";
import { RESOURCE, setResourceLimit } from "../native.ts";
import { allPids, bootId, isAlive, processFacts, procText } from "./proc.ts";

/** `node * SERVICES + service`. Service 0 is the node itself and everything without a number of its own. */
export type Mark = number;

/** The numbers of services and nodes that a mark can tell apart. Their product must be a safe integer. */
const SERVICES = 2 ** 20;
const NODES = 2 ** 32;
/** With more registry files, a starting node prunes the stale ones. */
const KEPT_FILES = 16;
const MAXIMUM_TRIES = 16;

const registration = Compile(
  Type.Object({
    identity: Type.Object({ pid: Type.Integer(), startTicks: Type.Integer(), bootId: Type.String() }),
    variables: Type.Array(Type.String()),
  }),
);

export function nodeOf(mark: Mark): number {
  return Math.floor(mark / SERVICES);
}

export function markOf(pid: number | "self"): Mark | undefined {
  const limit = /^Max file locks +(\d+) /m.exec(procText(`${pid}/limits`) ?? "")?.[1];
  const mark = limit === undefined ? undefined : Number(limit);
  return mark !== undefined && mark >= SERVICES && Number.isSafeInteger(mark) ? mark : undefined;
}

/**
 * The directory of the registry files, which the nodes of one user share. Like the processes, its entries are valid for
 * one boot.
 */
export function registryDirectory(): string {
  const user = process.geteuid?.() ?? 0;
  return user === 0 ? "/run/systole-nodes" : `/tmp/systole-nodes-${user}`;
}

/** True if no other user can write there. A user who can may get any process killed. */
export function isOurs(directory: string): boolean {
  const facts = lstatSync(directory, { throwIfNoEntry: false });
  return facts?.isDirectory() === true && facts.uid === process.geteuid?.() && (facts.mode & 0o022) === 0;
}

function digestOf(variable: string): string {
  return createHash("sha256").update(variable).digest("base64url");
}

interface Registration {
  readonly node: number;
  readonly variables: readonly string[];
  /** The node's own process still runs. */
  readonly alive: boolean;
}

function registrations(directory = registryDirectory()): Registration[] {
  if (!isOurs(directory)) return [];
  return readdirSync(directory).flatMap((name) => {
    try {
      const read: unknown = JSON.parse(readFileSync(join(directory, name), "utf8"));
      if (!registration.Check(read) || read.identity.bootId !== bootId()) return [];
      return [{ node: Number(name), variables: read.variables, alive: isAlive(read.identity) }];
    } catch {
      // It is being written, or was just removed.
      return [];
    }
  });
}

/**
 * The state directory in the form of a variable, so that it can be registered like one. Its name has spaces, so it
 * collides with no real variable.
 */
function stateDirectoryKey(stateDirectory: string): string {
  return `the state directory=${resolve(stateDirectory)}`;
}

/** The numbers of this node and of earlier incarnations with the same state directory. */
export function nodesOf(stateDirectory: string): ReadonlySet<number> {
  const own = claimNode(stateDirectory);
  return new Set([...(own === undefined ? [] : [own]), ...nodesWith(stateDirectoryKey(stateDirectory))]);
}

/** The numbers of the incarnations with this state directory whose process has ended. */
export function endedNodesOf(stateDirectory: string): ReadonlySet<number> {
  const digest = digestOf(stateDirectoryKey(stateDirectory));
  const found = registrations().filter(({ variables, alive }) => !alive && variables.includes(digest));
  return new Set(found.map(({ node }) => node));
}

/** The numbers of all node incarnations that had this variable (NAME=value) in their environment. */
export function nodesWith(variable: string): ReadonlySet<number> {
  const digest = digestOf(variable);
  const found = registrations().filter(({ variables }) => variables.includes(digest));
  return new Set(found.map(({ node }) => node));
}

/** Removes the files of nodes that have exited and left no process behind. */
function pruneRegistry(directory: string): void {
  const known = registrations(directory);
  if (known.length <= KEPT_FILES) return;
  const inUse = new Set(allPids().map((pid) => nodeOf(markOf(pid) ?? 0)));
  for (const { node, alive } of known)
    if (!alive && !inUse.has(node)) rmSync(join(directory, `${node}`), { force: true });
}

/** Returns false if the system does not allow it. */
function setOwnMark(mark: Mark): boolean {
  return setResourceLimit(0, RESOURCE.locks, BigInt(mark)) && markOf("self") === mark;
}

/** This process's number; `null` where the system does not allow one. */
let ownNode: number | null | undefined;

/**
 * Gives this process and its future descendants a unique node number. Idempotent.
 * Returns undefined if the system does not allow it; processes are then identified by their environment alone. The
 * state directory links the number to those of earlier incarnations.
 */
export function claimNode(stateDirectory?: string): number | undefined {
  ownNode ??= takeNumber(stateDirectory) ?? null;
  return ownNode ?? undefined;
}

let disclaimed = false;

/**
 * Declares that this process is no node, as in an exported agent, which ends with each operation. It then marks nothing,
 * so that a node which takes its services over gives them its own marks.
 */
export function disclaimNode(): void {
  disclaimed = true;
}

export function isDisclaimed(): boolean {
  return disclaimed;
}

/** Undefined in a process that has claimed none. */
export function nodeNumber(): number | undefined {
  return ownNode ?? undefined;
}

function takeNumber(stateDirectory: string | undefined): number | undefined {
  const facts = processFacts(process.pid);
  const boot = bootId();
  if (facts === undefined || boot === undefined) return undefined;

  const identity = { pid: facts.pid, startTicks: facts.startTicks, bootId: boot };
  const known = Object.entries(process.env).map(([name, value]) => `${name}=${value}`);
  if (stateDirectory !== undefined) known.push(stateDirectoryKey(stateDirectory));
  const variables = known.map(digestOf);
  const directory = registryDirectory();

  for (let tries = 0; tries < MAXIMUM_TRIES; tries += 1) {
    const node = randomInt(1, NODES);
    // Set the mark before writing the file: a file whose number nobody carries may be pruned.
    if (!setOwnMark(node * SERVICES)) return undefined;
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      if (isOurs(directory)) {
        pruneRegistry(directory);
        writeFileSync(join(directory, `${node}`), JSON.stringify({ identity, variables }), { flag: "wx", mode: 0o600 });
      }
      return node;
    } catch (error) {
      // Without a file, the next incarnation still finds its services, and fencing finds them by their environment.
      if (systemCode(error) !== "EEXIST") return node;
    }
  }
  return undefined;
}

/** Marks in use by this incarnation's services. Other incarnations have another node number. */
const taken = new Set<Mark>();

/** An unused mark for a new service. */
export function newMark(): Mark | undefined {
  const node = disclaimed ? undefined : claimNode();
  if (node === undefined) return undefined;
  for (;;) {
    const mark = node * SERVICES + randomInt(1, SERVICES);
    if (taken.has(mark)) continue;
    taken.add(mark);
    return mark;
  }
}

export function freeMark(mark: Mark | undefined): void {
  if (mark !== undefined) taken.delete(mark);
}

/**
 * Starts a process that carries the mark from its first moment. A limit is process-wide, so a process that another
 * thread starts at the same time gets it too; only transports run in another thread, and none of ours starts programs.
 */
export function startMarked<Started>(mark: Mark | undefined, start: () => Started): Started {
  if (mark === undefined || !setOwnMark(mark)) return start();
  try {
    return start();
  } finally {
    setOwnMark(nodeOf(mark) * SERVICES);
  }
}

/**
 * Gives a service's mark to a process that has no mark, or only that of the node. Any other mark stays, such as that of
 * another node which runs below this one.
 */
export function restoreMark(pid: number, mark: Mark): void {
  const current = markOf(pid);
  const isLost = current === undefined || current === nodeOf(mark) * SERVICES || current === markOf("self");
  if (isLost && current !== mark) markProcess(pid, mark);
}

export function markProcess(pid: number, mark: Mark): void {
  setResourceLimit(pid, RESOURCE.locks, BigInt(mark));
}
