// Collects from all members when they last heard each peer on each link.

import type { View } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { FEATURES } from "../../kernel/release.ts";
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
  rpc: Pick<PeerRpc, "call" | "self">,
  nodes: readonly Pick<ConfiguredNode, "id" | "name" | "links">[],
  members: readonly Pick<View["members"][number], "id" | "featureLevel">[],
): Promise<ApiResult<"links">["nodes"]> {
  return Promise.all(
    nodes.map(async ({ id, name, links }) => {
      const node = { id, name, addresses: links.map(({ address }) => address) };
      const level = id === rpc.self ? FEATURES.linkReports : members.find((member) => member.id === id)?.featureLevel;
      if (level === undefined) return { ...node, state: "absent" as const };
      if (level < FEATURES.linkReports) return { ...node, state: "older" as const };
      const heard = await rpc.call(id, "links", {});
      return heard === undefined
        ? { ...node, state: "silent" as const }
        : { ...node, state: "answered" as const, heard };
    }),
  );
}
