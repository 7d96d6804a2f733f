// Collects from all members when they last heard each peer on each link.

import { given } from "../../kernel/objects.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { ConfiguredNode } from "../config/config.ts";
import type { TransportReport } from "../network/worker-protocol.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export function serveLinks(rpc: PeerRpc, report: () => Promise<TransportReport>): void {
  rpc.serve("links", async () => {
    const { peers, downLinks = [] } = await report();
    return {
      downLinks,
      peers: peers.map(({ number, links }) => ({
        id: number,
        links: links.map(({ silenceMs }) => given({ silenceMs: silenceMs && Math.round(silenceMs) })),
      })),
    };
  });
}

export function collectLinks(
  rpc: Pick<PeerRpc, "call" | "members">,
  nodes: readonly Pick<ConfiguredNode, "id" | "name" | "links">[],
): Promise<ApiResult<"links">["nodes"]> {
  return Promise.all(
    nodes.map(async ({ id, name, links }) => {
      const node = { id, name, addresses: links.map(({ address }) => address) };
      if (!rpc.members.includes(id)) return { ...node, state: "absent" as const };
      const heard = await rpc.call(id, "links", {});
      return heard === undefined
        ? { ...node, state: "silent" as const }
        : { ...node, state: "answered" as const, heard };
    }),
  );
}
