// Decodes the messages that arrive from other nodes, and routes each to the node machine or to the peer RPC.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { Rejection } from "../../protocol/codec.ts";
import { isRpcMessage, type MessageCodec } from "../../protocol/codec-message.ts";
import type { NodeInput } from "../../services/messages.ts";
import type { NodeEvents } from "../events/node-events.ts";
import type { PeerRpc } from "../rpc/peer-rpc.ts";

export interface InboxDeps {
  readonly codec: MessageCodec;
  readonly rpc: Pick<PeerRpc, "receive">;
  readonly events: Pick<NodeEvents, "note" | "nameOf">;
  readonly input: (input: NodeInput) => void;
  readonly onBug: (error: unknown) => void;
}

export class Inbox {
  readonly #deps: InboxDeps;
  readonly #dropped = new Map<NodeId, number>();

  constructor(deps: InboxDeps) {
    this.#deps = deps;
  }

  deliver(from: NodeId, incarnation: Incarnation, bytes: Uint8Array): void {
    const { codec, rpc, input, onBug } = this.#deps;
    for (const decoded of codec.decodeAll(bytes)) {
      if (!("value" in decoded)) this.#drop(from, decoded.rejection);
      else if (isRpcMessage(decoded.value)) rpc.receive(from, decoded.value).catch(onBug);
      else input({ type: "message", from, incarnation, message: decoded.value });
    }
  }

  /** Reports the 1st, 10th, 100th, ... undecodable message of a peer. */
  #drop(from: NodeId, rejection: Rejection): void {
    const { events } = this.#deps;
    const count = (this.#dropped.get(from) ?? 0) + 1;
    this.#dropped.set(from, count);
    if (!Number.isInteger(Math.log10(count))) return;
    const text = `A message of ${events.nameOf(from)} was dropped: ${rejection.text}; ${count} dropped so far. That node runs an incompatible release, or has a bug.`;
    events.note(`message-${rejection.code}`, text, from);
  }
}
