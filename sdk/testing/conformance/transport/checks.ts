// Transport checks for ordering, the sender's buffer and malformed datagrams. observer.ts checks the invariants that
// always apply.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { TransportConnection, TransportPeer } from "../../../transport.ts";
import type { TransportObserver } from "./observer.ts";

export interface OpenNodes {
  readonly nodes: readonly TransportPeer[];
  readonly connection: (index: number) => TransportConnection;
  readonly arrivals: {
    readonly at: string;
    readonly from: string;
    readonly link: number;
    readonly bytes: Uint8Array;
  }[];
  readonly network: { forge(bytes: Uint8Array, from: string, to: string): void };
  readonly watch: TransportObserver;
}

/** Checks one rule. `settle` waits until all datagrams in flight have arrived. */
type TransportCheck = (nodes: OpenNodes, settle: () => Promise<void>) => Promise<void>;

const MANY = 40;

export const COMMON_CHECKS: Readonly<Record<string, TransportCheck>> = {
  "leaves-the-bytes": async ({ connection, nodes }, settle) => {
    const bytes = Uint8Array.from({ length: 200 }, (_, index) => index);
    const before = Uint8Array.from(bytes);
    for (const { id } of nodes.slice(1)) connection(0).send(id, 0, bytes);
    await settle();
    assert.ok(isDeepStrictEqual(bytes, before), "the bytes that `send` got have changed");
  },
  "errors-are-log-lines": async ({ network, nodes }, settle) => {
    const [first, second] = nodes;
    for (const link of first?.addresses.keys() ?? []) {
      const [to = "", from = ""] = [first?.addresses[link], second?.addresses[link]];
      network.forge(new Uint8Array(), from, to);
      for (let byte = 0; byte < 256; byte += 1) {
        network.forge(Uint8Array.of(byte), from, to);
        network.forge(Uint8Array.of(byte, 0xff, 0x7b, 0x00), from, to);
      }
    }
    await settle();
  },
};

export const ORDER_CHECKS: Readonly<Record<string, TransportCheck>> = {
  "keeps-order": async ({ connection, nodes, arrivals, watch }, settle) => {
    const to = nodes[1]?.id ?? "";
    for (const disorder of [false, true]) {
      watch.reorders = disorder;
      for (let link = 0; link < connection(0).links; link += 1) {
        arrivals.length = 0;
        // Mixed sizes: a transport that fragments may reorder its own datagrams.
        for (let count = 0; count < MANY; count += 1)
          connection(0).send(to, link, new Uint8Array(count % 2 === 0 ? 500 : 1).fill(count));
        await settle();
        const received = arrivals.map(({ bytes }) => bytes[0] ?? 0);
        const late = received.findIndex((count, index) => count < (received[index - 1] ?? 0));
        const where = disorder ? "a network that changes the order" : "a network that keeps the order";
        assert.ok(late < 0, `over ${where}, datagram ${received[late]} arrived after datagram ${received[late - 1]}`);
      }
    }
  },
};

const untilViewsAreThere: TransportCheck = async (_, settle) => await settle();

/** The observer checks each view on arrival, so these only wait for views. */
export const VIEW_CHECKS: Readonly<Record<string, TransportCheck>> = {
  "is-in-its-views": untilViewsAreThere,
  "names-rings-once": untilViewsAreThere,
  "one-quorum": untilViewsAreThere,
};
