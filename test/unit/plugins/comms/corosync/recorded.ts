// The library callbacks of a real daemon on node n1, recorded in `conversation.txt` as milliseconds, callback and
// arguments. Three Systole nodes formed a cluster, n3 lost power and came back, the expected votes were raised, and n1
// was partitioned and came back. Some messages are omitted.

import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import type { CorosyncEvent, TransportConnection, TransportView } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import corosync from "../../../../../plugins/comms/corosync/mod.ts";
import { readVotes } from "../../../../../runtime/plugin-host/corosync/client.ts";
import { RingOrder } from "../../../../../runtime/plugin-host/corosync/ring-order.ts";

/** One recorded callback. */
export type RecordedCall =
  | { readonly what: "message"; readonly node: number; readonly bytes: Uint8Array }
  | { readonly what: "members"; readonly lists: readonly [Uint32Array, Uint32Array, Uint32Array] }
  | { readonly what: "ring"; readonly ring: string }
  | { readonly what: "quorum"; readonly ring: string; readonly quorate: boolean }
  | { readonly what: "votes"; readonly info: Uint8Array };

function read(line: string): RecordedCall {
  const [, what, ...words] = line.split(" ");
  const [first = "", second = "", third = ""] = words;
  const list = (text: string): Uint32Array =>
    Uint32Array.from(text === "[]" ? [] : text.slice(1, -1).split(","), Number);
  if (what === "message") return { what, node: Number(first), bytes: Buffer.from(third, "base64") };
  if (what === "members") return { what, lists: [list(first), list(second), list(third)] };
  if (what === "ring") return { what, ring: first };
  if (what === "quorum") return { what, ring: first, quorate: second === "true" };
  if (what === "votes") return { what, info: Buffer.from(first, "base64") };
  throw new Error(`The conversation has a line that is none: ${line}`);
}

export const CONVERSATION: readonly RecordedCall[] = readFileSync(new URL("conversation.txt", import.meta.url), "utf8")
  .trimEnd()
  .split("\n")
  .map(read);

/** A Systole node to which callbacks are replayed. */
export interface Listener {
  hear(one: RecordedCall): void;
  readonly views: readonly TransportView[];
  readonly logged: readonly string[];
  readonly connection: TransportConnection;
}

/** Opens the transport of n1 without a daemon. `onDatagram` gets the delivered datagrams. */
export async function listen(onDatagram: (from: string, bytes: Uint8Array) => void): Promise<Listener> {
  const world = createFakeWorld({ node: "n1", timeoutMs: Number.POSITIVE_INFINITY });
  const views: TransportView[] = [];
  const order = new RingOrder();
  let receive: (event: CorosyncEvent) => void = () => undefined;
  const ctx = {
    ...world.context({ group: "cluster" }),
    self: { id: "n1", addresses: [] },
    peers: ["n2", "n3"].map((id) => ({ id, addresses: [] })),
    corosync: {
      nodes: async () => [1, 2, 3].map((id) => ({ id, name: `n${id}`, addresses: [] })),
      join: async (_: string, listener: typeof receive) => {
        receive = listener;
        return { self: { node: 1, pid: 1 }, send: () => undefined, close: async () => undefined };
      },
    },
  };
  const sink = {
    view: (view: TransportView) => void views.push(view),
    datagram: (from: string, _: number, bytes: Uint8Array) => onDatagram(from, bytes),
  };
  const connection = await corosync.spec.open(sink, ctx);
  const replay = (one: RecordedCall): void => {
    const event = eventOf(one, order);
    if (event !== undefined) receive(event);
  };
  return { hear: replay, views, logged: world.logged, connection };
}

function eventOf(one: RecordedCall, order: RingOrder): CorosyncEvent | undefined {
  switch (one.what) {
    case "message":
      return { type: "message", from: { node: one.node, pid: 1 }, bytes: one.bytes };
    case "members":
      return order.members(...one.lists);
    case "ring":
      return order.ring(one.ring);
    case "quorum":
      return { type: "quorum", ring: one.ring, quorate: one.quorate };
    case "votes":
      return { type: "votes", votes: readVotes(one.info) };
  }
}
