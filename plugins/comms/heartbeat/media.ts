// Opens the media of `ha.cf` as UDP sockets. The media of one network interface form one link.

import { AgentError, type TransportPeer, type Udp, type UdpSocket } from "systole/sdk";
import type { HaCf, Medium } from "./ha-cf.ts";

const BROADCAST = "255.255.255.255";

export interface Media {
  readonly links: number;
  /** Sends over all media, as Heartbeat does. Returns the number of datagrams. */
  toAll(bytes: Uint8Array): number;
  /** Sends over one link, by unicast if the node's address is known. */
  toOne(peer: TransportPeer, link: number, bytes: Uint8Array): void;
  /** Idempotent. */
  close(): Promise<void>;
}

interface Route {
  readonly link: number;
  /** Undefined for broadcast and multicast. */
  readonly address: string | undefined;
  send(bytes: Uint8Array): void;
}

/** Strips the port. */
function bare(address: string): string {
  return address.slice(0, address.lastIndexOf(":"));
}

/** Rejects with AgentError. */
export async function openMedia(
  { media, port }: HaCf,
  self: TransportPeer,
  udp: Udp,
  receive: (bytes: Uint8Array, address: string) => void,
): Promise<Media> {
  const devices = [...new Set(media.map(({ device }) => device))];
  if (devices.length !== self.addresses.length)
    throw new AgentError(
      "arguments",
      `ha.cf uses ${devices.length} network interfaces (${devices.join(", ")}), but each node has ${self.addresses.length} in "links" of Systole's configuration. Write one address for each interface there, in the same order.`,
    );

  const sockets: UdpSocket[] = [];
  const close = async (): Promise<void> => void (await Promise.all(sockets.map((socket) => socket.close())));
  const own = new Set(self.addresses.map(bare));
  const routes: Route[] = [];
  try {
    const [main] = await listen(media, port, udp, receive, sockets);
    for (const medium of media) {
      if (medium.type === "ucast" && own.has(medium.address)) continue;
      const socket = medium.type === "ucast" ? main : await openSender(medium, udp);
      if (socket !== undefined) routes.push(routeOver(socket, medium, devices.indexOf(medium.device), port));
      if (socket !== undefined && socket !== main) sockets.push(socket);
    }
  } catch (error) {
    await close();
    throw error;
  }

  return {
    links: devices.length,
    toAll(bytes) {
      for (const route of routes) route.send(bytes);
      return routes.length;
    },
    toOne(peer, link, bytes) {
      const onLink = routes.filter((route) => route.link === link);
      const address = bare(peer.addresses[link] ?? "");
      // Send over one route if possible, because a duplicate would look like a replay attack.
      const single =
        onLink.find((route) => route.address === address) ?? onLink.find((route) => route.address === undefined);
      for (const route of single === undefined ? onLink : [single]) route.send(bytes);
    },
    close,
  };
}

/** One socket per destination port, the main one first. */
async function listen(
  media: readonly Medium[],
  port: number,
  udp: Udp,
  receive: (bytes: Uint8Array, address: string) => void,
  sockets: UdpSocket[],
): Promise<readonly UdpSocket[]> {
  const groups = media.filter((medium) => medium.type === "mcast");
  for (const boundPort of new Set([port, ...groups.map((group) => group.port)])) {
    const joined = groups
      .filter((group) => group.port === boundPort)
      .map(({ address, device }) => ({ address, device }));
    sockets.push(await udp.bind({ address: "0.0.0.0", port: boundPort, groups: joined }, receive));
  }
  return [...sockets];
}

/** Broadcast and multicast are bound to an interface, so each has its own send-only socket. */
async function openSender(medium: Exclude<Medium, { type: "ucast" }>, udp: Udp): Promise<UdpSocket> {
  const hops = medium.type === "mcast" ? { hops: medium.hops } : {};
  return await udp.bind({ address: "0.0.0.0", port: 0, device: medium.device, ...hops }, () => undefined);
}

function routeOver(socket: UdpSocket, medium: Medium, link: number, port: number): Route {
  const target = medium.type === "bcast" ? BROADCAST : medium.address;
  const at = medium.type === "mcast" ? medium.port : port;
  const address = medium.type === "ucast" ? medium.address : undefined;
  return { link, address, send: (bytes) => socket.send(bytes, target, at) };
}
