// PeerRpc instances that exchange messages through the real codec.

import { PeerRpc } from "../../../../runtime/node/rpc/peer-rpc.ts";
import { createMessageCodec, isRpcMessage } from "../../../../runtime/protocol/codec-message.ts";
import type { RpcMessage } from "../../../../runtime/protocol/peer/rpc.ts";

interface NetworkOptions {
  /** These nodes receive nothing. */
  readonly dead?: readonly number[];
  readonly onDeliver?: () => void;
}

/** Nodes 1 to `count`. An invalid message is dropped, as by a node. */
export function rpcNetwork(count: number, { dead = [], onDeliver }: NetworkOptions = {}) {
  const codec = createMessageCodec();
  const members = Array.from({ length: count }, (_, at) => ({ id: count - at }));
  const sent: { readonly from: number; readonly to: number; readonly message: RpcMessage }[] = [];
  const failed: string[] = [];
  const nodes = new Map<number, PeerRpc>();
  const node = (self: number): PeerRpc => {
    const send = (to: number, message: RpcMessage): void => {
      sent.push({ from: self, to, message });
      const decoded = codec.decode(codec.encode(message));
      if (dead.includes(to) || !("value" in decoded)) return;
      queueMicrotask(() => {
        onDeliver?.();
        if (isRpcMessage(decoded.value)) void node(to).receive(self, decoded.value);
      });
    };
    const onError = (request: string) => void failed.push(request);
    const rpc = nodes.get(self) ?? new PeerRpc({ self, send, members: () => members, onError });
    nodes.set(self, rpc);
    return rpc;
  };
  return { node, sent, failed };
}
