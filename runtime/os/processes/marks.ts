// By what the processes of a node on this machine are known, even when the node is dead and they hide: a number that each of
// them bears, and a file that says whose number it is.
//
// A program may overwrite its environment (nginx, redis), leave its session and be adopted by process 1. But everything that a
// process starts inherits its limits, and the limit of file locks has had no effect since Linux 2.4, so programs leave it alone. A
// node bears its number there from its start on. A service bears the node's number together with one of its own.
// The file (one for each life of a node) has the variables of the node's environment, as digests: they may be secrets. By them a
// fence device on another node finds the number of its victim.

import { createHash, randomInt } from "node:crypto";
import { lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import * as Type from "typebox";
import { Compile } from "typebox/compile";
import { systemCode } from "../errors.ts";
import { RESOURCE, setResourceLimit } from "../native.ts";
import { allPids, bootId, lives, processFacts, procText } from "./proc.ts";

/** What a process bears: `node * SERVICES + service`, where service 0 is the node itself and what has no number of its own. */
export type Mark = number;

/** Both numbers together are a whole number that JavaScript holds exactly. */
const SERVICES = 2 ** 20;
const NODES = 2 ** 32;
/** Files of nodes that may be over; with more, a starting node looks which are. */
const KEPT_FILES = 16;
const MAXIMUM_TRIES = 16;

const registration = Compile(
  Type.Object({
    identity: Type.Object({ pid: Type.Integer(), startTicks: Type.Integer(), bootId: Type.String() }),
    variables: Type.Array(Type.String()),
  }),
);

/** The node's number in a mark. */
export function nodeOf(mark: Mark): number {
  return Math.floor(mark / SERVICES);
}

/** The mark that a process bears; undefined without one. */
export function markOf(pid: number | "self"): Mark | undefined {
  const limit = /^Max file locks +(\d+) /m.exec(procText(`${pid}/limits`) ?? "")?.[1];
  const mark = limit === undefined ? undefined : Number(limit);
  return mark !== undefined && mark >= SERVICES && Number.isSafeInteger(mark) ? mark : undefined;
}

/** Nodes of one user find one another here. The folder is gone after a restart of the machine, as the processes are. */
function registryFolder(): string {
  const user = process.geteuid?.() ?? 0;
  return user === 0 ? "/run/systole-nodes" : `/tmp/systole-nodes-${user}`;
}

/** Whether nobody else can write there: who can may have any process killed. */
function isOurs(folder: string): boolean {
  const facts = lstatSync(folder, { throwIfNoEntry: false });
  return facts?.isDirectory() === true && facts.uid === process.geteuid?.() && (facts.mode & 0o022) === 0;
}

function digestOf(variable: string): string {
  return createHash("sha256").update(variable).digest("base64url");
}

interface Registration {
  readonly node: number;
  readonly variables: readonly string[];
  /** The node's own process is still there. */
  readonly lives: boolean;
}

function registrations(folder = registryFolder()): Registration[] {
  if (!isOurs(folder)) return [];
  return readdirSync(folder).flatMap((name) => {
    try {
      const read: unknown = JSON.parse(readFileSync(join(folder, name), "utf8"));
      if (!registration.Check(read) || read.identity.bootId !== bootId()) return [];
      return [{ node: Number(name), variables: read.variables, lives: lives(read.identity) }];
    } catch {
      // It is being written, or has just been removed.
      return [];
    }
  });
}

/** Stands among the variables of a node, and can be none: no name of a variable has spaces. */
function homeOf(stateDirectory: string): string {
  return `the state directory=${resolve(stateDirectory)}`;
}

/** The numbers of this node and of its earlier lives, which had the same state directory. */
export function nodesOf(stateDirectory: string): ReadonlySet<number> {
  const own = claimNode(stateDirectory);
  return new Set([...(own === undefined ? [] : [own]), ...nodesWith(homeOf(stateDirectory))]);
}

/** The numbers of all lives of nodes that had this variable (NAME=value) in their environment. */
export function nodesWith(variable: string): ReadonlySet<number> {
  const digest = digestOf(variable);
  const found = registrations().filter(({ variables }) => variables.includes(digest));
  return new Set(found.map(({ node }) => node));
}

/** Removes the files of nodes that have ended and of which nothing runs any more. */
function forgetOld(folder: string): void {
  const known = registrations(folder);
  if (known.length <= KEPT_FILES) return;
  const inUse = new Set(allPids().map((pid) => nodeOf(markOf(pid) ?? 0)));
  for (const { node, lives: alive } of known)
    if (!alive && !inUse.has(node)) rmSync(join(folder, `${node}`), { force: true });
}

/** Lets this process bear a mark; false where that is not possible. */
function bear(mark: Mark): boolean {
  return setResourceLimit(0, RESOURCE.locks, BigInt(mark)) && markOf("self") === mark;
}

/** This process's number; `null` where the system does not allow one. */
let ownNode: number | null | undefined;

/**
 * Gives this process a number that no other node has, from now on and for all that it starts. Once is enough. Undefined where the
 * system does not allow it: then its processes are known by their environment alone. With its state directory a node knows the numbers of
 * its earlier lives, too.
 */
export function claimNode(stateDirectory?: string): number | undefined {
  ownNode ??= takeNumber(stateDirectory) ?? null;
  return ownNode ?? undefined;
}

function takeNumber(stateDirectory: string | undefined): number | undefined {
  const [facts, boot] = [processFacts(process.pid), bootId()];
  if (facts === undefined || boot === undefined) return undefined;
  const identity = { pid: facts.pid, startTicks: facts.startTicks, bootId: boot };
  const known = Object.entries(process.env).map(([name, value]) => `${name}=${value}`);
  if (stateDirectory !== undefined) known.push(homeOf(stateDirectory));
  const variables = known.map(digestOf);
  const folder = registryFolder();
  for (let tries = 0; tries < MAXIMUM_TRIES; tries += 1) {
    const node = randomInt(1, NODES);
    // First the number, then the file: a file whose number nobody bears may be removed.
    if (!bear(node * SERVICES)) return undefined;
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      if (isOurs(folder)) {
        forgetOld(folder);
        writeFileSync(join(folder, `${node}`), JSON.stringify({ identity, variables }), { flag: "wx", mode: 0o600 });
      }
      return node;
    } catch (error) {
      // Without a file, its own next life still finds its services; fencing finds them by their environment.
      if (systemCode(error) !== "EEXIST") return node;
    }
  }
  return undefined;
}

/** Marks that services of this life bear. Those of other lives have another number of the node. */
const taken = new Set<Mark>();

/** A mark for a new service of this node, other than those that are taken. */
export function newMark(): Mark | undefined {
  const node = claimNode();
  if (node === undefined) return undefined;
  for (;;) {
    const mark = node * SERVICES + randomInt(1, SERVICES);
    if (taken.has(mark)) continue;
    taken.add(mark);
    return mark;
  }
}

/** Nothing bears it any more. */
export function freeMark(mark: Mark | undefined): void {
  if (mark !== undefined) taken.delete(mark);
}

/**
 * Starts something that bears a mark from its first moment. A limit belongs to the whole process, so what another thread starts
 * within the same milliseconds bears it, too; only transports run in one, and none of ours starts programs.
 */
export function startMarked<Started>(mark: Mark | undefined, start: () => Started): Started {
  if (mark === undefined || !bear(mark)) return start();
  try {
    return start();
  } finally {
    bear(nodeOf(mark) * SERVICES);
  }
}

/** What a program of this node left behind bears the node's number, even when it has lost it: su and runuser reset all limits. */
export function markLeftover(pid: number): void {
  const node = claimNode();
  if (node !== undefined && markOf(pid) === undefined) markProcess(pid, node * SERVICES);
}

/** Lets a process that was started without a mark bear one. */
export function markProcess(pid: number, mark: Mark): void {
  setResourceLimit(pid, RESOURCE.locks, BigInt(mark));
}
