// Reports which node hears which other node on each network link, from every member's own measurements.

import { LOST_LINK_MS } from "../../advice/status/status-of-report.ts";
import { given } from "../../kernel/objects.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

/** The only backend whose links Systole measures. Other backends have their own daemon, which manages the links. */
const MEASURED_TRANSPORT = "udp";
const LINK_COMMANDS: ReadonlyMap<string, string> = new Map([
  ["corosync", "corosync-cfgtool -s"],
  ["heartbeat", "cl_status listhblinks NODE"],
]);

type Answers = ApiResult<"links">;
type Answer = Answers["nodes"][number];

export interface Link {
  /**
   * `up` or `lost` if the peer is a member, otherwise `heard` or `silent`. `unbound`: the listening node lacks its own
   * address on this link.
   */
  readonly state: "up" | "lost" | "heard" | "silent" | "unbound";
  /** Absent if nothing has arrived since the listener started. */
  readonly silenceMs?: number;
}

/** A node, with what it hears of each peer. */
export interface Listener {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly state: Answer["state"];
  /** Empty unless the node has answered and the links are measured. */
  readonly hears: readonly { readonly name: string; readonly links: readonly Link[] }[];
}

export interface Links {
  readonly transport: string;
  readonly isMeasured: boolean;
  /** The command that shows the links of a backend that manages them itself. */
  readonly command?: string;
  readonly nodes: readonly Listener[];
}

export async function readLinks(connection: Connection): Promise<Links> {
  return linksOf(await connection.call("links", {}, { timeoutMs: QUERY_TIMEOUT_MS }));
}

export function linksOf({ transport, nodes }: Answers): Links {
  const isMeasured = transport === MEASURED_TRANSPORT;
  const listeners = nodes.map(({ name, addresses, state, heard }): Listener => {
    const hears = nodes.flatMap((peer) => {
      const links = heard?.peers.find(({ id }) => id === peer.id)?.links;
      return links && isMeasured ? [{ name: peer.name, links: rated(links, peer, heard?.downLinks ?? []) }] : [];
    });
    return { name, addresses, state, hears };
  });
  return { transport, isMeasured, ...given({ command: LINK_COMMANDS.get(transport) }), nodes: listeners };
}

function rated(links: readonly Pick<Link, "silenceMs">[], peer: Answer, downLinks: readonly number[]): Link[] {
  const silences = links.map(({ silenceMs }) => silenceMs ?? Number.POSITIVE_INFINITY);
  const stateOf = (silenceMs: number, link: number): Link["state"] => {
    if (downLinks.includes(link)) return "unbound";
    if (peer.state === "absent") return silenceMs < LOST_LINK_MS ? "heard" : "silent";
    // Relative to the best link, because the heartbeat interval follows the detection timeout.
    return silenceMs - Math.min(...silences) < LOST_LINK_MS ? "up" : "lost";
  };
  return silences.map((silenceMs, link) => ({ ...links[link], state: stateOf(silenceMs, link) }));
}
