// The state of the cluster's links in the forms of corosync-cfgtool.

import { isLinkLost } from "../../advice/status/status-of-report.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";

type Peer = StatusReport["transport"]["peers"][number];

/** Drops the port of "192.0.2.1 port 5405", "192.0.2.1:5405" or "[2001:db8::1]:5405". */
const hostOf = (link: string): string => link.replace(/( port |:)\d+$/, "").replace(/^\[(.*)\]$/, "$1");

/** One address for each link. */
export function addressesOf({ node, transport }: StatusReport, id: number): string[] {
  if (id === node.id) return transport.links.map(hostOf);
  return transport.peers.find((peer) => peer.id === id)?.links.map(({ address }) => hostOf(address)) ?? [];
}

function isMember({ standing }: StatusReport, { id }: Peer): boolean {
  return standing?.view.members.some((member) => member.id === id) === true;
}

export function isConnected(report: StatusReport, peer: Peer, link: number): boolean {
  const { links, downLinks = [] } = report.transport;
  const isUp = peer.links[link]?.silenceMs !== undefined && !downLinks.includes(links[link] ?? "");
  return isUp && isMember(report, peer) && !isLinkLost(report, peer, link);
}

const headerOf = ({ node, transport }: StatusReport): string =>
  `Local node ID ${node.id}, transport ${transport.name}\n`;

/** `-s`. The brief form has a character for each node: 3 is enabled and connected, 1 only enabled. */
export function formatLinks(report: StatusReport, links: readonly number[], isBrief: boolean): string {
  const addresses = addressesOf(report, report.node.id);
  const blocks = links.map((link) => {
    const states = report.nodes.map(({ id }) => {
      if (id === report.node.id) return { id, text: "localhost", brief: "n" };
      const peer = report.transport.peers.find((candidate) => candidate.id === id);
      const isUp = peer !== undefined && isConnected(report, peer, link);
      return isUp ? { id, text: "connected", brief: "3" } : { id, text: "disconnected", brief: "1" };
    });
    const status = isBrief
      ? `\tstatus\t= ${states.map(({ brief }) => brief).join("")}\n`
      : `\tstatus:\n${states.map(({ id, text }) => `\t\tnodeid: ${`${id}`.padStart(10)}:\t${text}\n`).join("")}`;
    return `LINK ID ${link} udp\n\taddr\t= ${addresses[link]}\n${status}`;
  });
  return headerOf(report) + blocks.join("");
}

/** `-n`: the reachable nodes. */
export function formatPeers(report: StatusReport): string {
  const localAddresses = addressesOf(report, report.node.id);
  const blocks = report.transport.peers
    .filter((peer) => isMember(report, peer))
    .map((peer) => {
      const lines = addressesOf(report, peer.id).map((address, link) => {
        const state = isConnected(report, peer, link) ? "enabled connected" : "enabled";
        return `   LINK: ${link} udp (${localAddresses[link]}->${address}) ${state}\n`;
      });
      return `nodeid: ${peer.id} reachable\n${lines.join("")}\n`;
    });
  return headerOf(report) + blocks.join("");
}
