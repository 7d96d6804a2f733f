// The program of the spawner: a helper process that starts processes for a busy node (start-queue.ts), and relays their
// input, output and exit. It decides nothing. Arguments: the protocol, the node's pid, and the node's CPU priority
// (`GrantedPriority`).

import { closeSync, constants, openSync, readlinkSync } from "node:fs";
import { Socket } from "node:net";
import type { Readable } from "node:stream";
import { concurrencyLimit } from "../../concurrency.ts";
import { errorText, systemCode } from "../../errors.ts";
import { dieWithParent } from "../../native.ts";
import { CHANNEL_DESCRIPTOR, openChannel } from "../../processes/helper-channel.ts";
import { raisePriority } from "../../scheduling-priority.ts";
import { type Child, type ChildRequest, spawnChild } from "../child.ts";
import { discardOutput } from "../leftover-output.ts";
import { openPosixSpawn } from "../posix-spawn.ts";
import { useForklessSpawn } from "../spawn.ts";
import { type FromSpawner, type OutputName, PROTOCOL, type ToChild, type ToSpawner } from "./protocol.ts";

/**
 * After a child's exit, this much output is relayed without a request, because a busy node may not ask before the
 * output times out. It is more than a pipe holds.
 */
const REST_OF_OUTPUT_BYTES = 1024 * 1024;

const [protocol, nodePid, cpuPriority] = process.argv.slice(2);
const children = new Map<number, Child>();
/** Each start is reported before the next can block. */
const oneAtATime = concurrencyLimit(1);

/**
 * Drains a pipe that a program's leftover process still holds. The node is told, so that it keeps the spawner alive:
 * the leftover process would otherwise die of SIGPIPE.
 */
function drainLeftover(pipe: Readable | null): void {
  discardOutput(pipe);
  if (pipe?.destroyed !== false) return;

  send({ kind: "leftover-pipes", change: 1 });
  pipe.once("close", () => send({ kind: "leftover-pipes", change: -1 }));
}

async function spawnForNode(request: ChildRequest): Promise<Child> {
  if (request.role === "program") return await spawnChild(request, drainLeftover);
  if (typeof request.output === "string") return await spawnChild(request);
  // Reopen the node's descriptor. That is the file which the node has checked, whatever its name refers to by now.
  const flags = constants.O_WRONLY | constants.O_APPEND | constants.O_NONBLOCK;
  const output = openSync(`/proc/${nodePid}/fd/${request.output}`, flags);
  try {
    return await spawnChild({ ...request, output });
  } finally {
    closeSync(output);
  }
}

function relayOutput(id: number, child: Child, name: OutputName): void {
  const pipe = child[name];
  if (pipe === null) return;
  let aheadBytes = 0;
  pipe.on("data", (bytes: Buffer) => {
    send({ id, kind: "output", name, bytes });
    aheadBytes -= bytes.length;
    if (aheadBytes <= 0) pipe.pause();
  });
  pipe.on("end", () => send({ id, kind: "output", name, bytes: null }));
  void child.exited.then(() => {
    aheadBytes = REST_OF_OUTPUT_BYTES;
    pipe.resume();
  });
}

async function start(id: number, request: ChildRequest): Promise<void> {
  let child: Child;
  try {
    child = await spawnForNode(request);
  } catch (error) {
    const message = error instanceof Error ? error.message : errorText(error);
    return send({ id, kind: "failed", code: systemCode(error), message });
  }
  children.set(id, child);
  send({ id, kind: "started", pid: child.pid, startTicks: child.startTicks });
  for (const name of ["stdout", "stderr"] as const) relayOutput(id, child, name);
  void child.exited.then((status) => send({ id, kind: "exited", status }));
  void child.finished.then((status) => {
    children.delete(id);
    send({ id, kind: "finished", status });
  });
}

function forward(id: number, child: Child, message: ToChild): void {
  const written = (error?: Error | null): void => send({ id, kind: "written", failed: Boolean(error) });
  if (message.kind === "read") child[message.name]?.resume();
  else if (message.kind === "close-input") child.stdin?.destroy();
  else if (message.kind === "release-output") child.releaseOutput();
  else if (message.bytes === undefined) child.stdin?.end(written);
  else child.stdin?.write(message.bytes, written);
}

// A start that was sent by a dead node must not happen: its successor has searched for the service, and found none.
if (protocol !== PROTOCOL || !dieWithParent() || `${process.ppid}` !== nodePid) process.exit(1);
// Throws where the node's descriptors are hidden. The node then starts its processes itself.
readlinkSync(`/proc/${nodePid}/fd/0`);
process.title = "systole-spawner";
raisePriority({ realTimePriority: cpuPriority !== "ordinary" });
useForklessSpawn(openPosixSpawn());

const send = openChannel<ToSpawner, FromSpawner>(new Socket({ fd: CHANNEL_DESCRIPTOR }), (message) => {
  if (message.kind === "start") return void oneAtATime(() => start(message.id, message.request));
  const child = children.get(message.id);
  if (child !== undefined) forward(message.id, child, message);
});
send({ kind: "ready" });
