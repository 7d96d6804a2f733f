// Startup of the Heartbeat transport: reads `ha.cf` and `authkeys`, and establishes this node's identity.

import { createHash } from "node:crypto";
import { AgentError, type FileReader, type State } from "systole/sdk";
import type { HaCf } from "./ha-cf.ts";
import type { Origin } from "./message.ts";

const GENERATION = "generation";
const UUID_BYTES = 16;

/** Rejects with AgentError if the file is missing or invalid. */
export async function readSettings<Content>(
  fs: FileReader,
  path: string,
  read: (file: string) => Content | string,
): Promise<Content> {
  const file = await fs.readText(path);
  if (file === undefined)
    throw new AgentError("arguments", `${path} is missing. Copy it from another node of Heartbeat's cluster.`);
  const content = read(file);
  if (typeof content === "string") throw new AgentError("arguments", `${path} cannot be used: ${content}.`);
  return content;
}

/**
 * Creates this node's identity for one start. Peers refuse a generation that has not increased, so it is stored before
 * it is used.
 */
export async function newGeneration(node: string, state: State, nowMs: number): Promise<Origin> {
  const name = node.toLowerCase();
  // A corrupt value counts as missing.
  const before = Number(await state.get(GENERATION)) || 0;
  // Heartbeat also starts from the current time, which is higher even if the state was lost.
  const generation = Math.max(before + 1, Math.floor(Date.now() / 1_000));
  await state.set(GENERATION, `${generation}`);
  const uuid = createHash("sha1").update(`systole ${name}`).digest().subarray(0, UUID_BYTES);
  return { name, uuid, generation, epochMs: Date.now() - nowMs };
}

/** Heartbeat lower-cases all names. Throws AgentError if two then collide. */
export function refuseNameCollisions(names: readonly string[]): void {
  const lower = names.map((name) => name.toLowerCase());
  const at = lower.findIndex((name, index) => lower.indexOf(name) < index);
  if (at < 0) return;
  const first = names[lower.indexOf(lower[at] ?? "")];
  throw new AgentError(
    "arguments",
    `Heartbeat's node names are case-insensitive, so ${first} and ${names[at]} collide. Rename one of them.`,
  );
}

/**
 * Refuses to join Heartbeat daemons that run without Pacemaker. Such a daemon restarts itself, and stops its services,
 * when any node returns from a partition, and nothing that this node sends can prevent that. Throws AgentError, or only
 * warns if the node has run before: an upgrade must not keep it from starting.
 */
export async function refuseHaresources(
  { hasPacemaker, nodes }: HaCf,
  members: readonly string[],
  state: State,
  warn: (line: string) => void,
): Promise<void> {
  const daemons = nodes.filter((name) => !members.some((member) => member.toLowerCase() === name));
  if (hasPacemaker || daemons.length === 0) return;

  const text = `ha.cf has no "pacemaker respawn", so Heartbeat on ${daemons.join(", ")} runs the services of haresources itself, and stops them whenever a node of Systole returns from a network failure. Use the transport udp, and remove the nodes of Systole from ha.cf.`;
  if ((await state.get(GENERATION)) === undefined) throw new AgentError("arguments", text);
  warn(text);
}

/** The nodes of ha.cf and those of Systole, which should be listed there too. */
export function otherNodes(
  { nodes, mayJoin }: HaCf,
  self: string,
  peers: readonly string[],
  warn: (line: string) => void,
): string[] {
  const own = [self, ...peers.map((peer) => peer.toLowerCase())];
  const missing = own.filter((name) => !nodes.includes(name));
  if (missing.length > 0 && !mayJoin)
    warn(
      `ha.cf has no line "node ${missing.join(" ")}". Heartbeat's daemons ignore these nodes until all nodes have it.`,
    );
  return [...new Set([...nodes, ...own])].filter((name) => name !== self);
}
