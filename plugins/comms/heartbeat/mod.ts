// Transport that joins a cluster of Linux-HA Heartbeat daemons. Systole's encrypted datagrams travel as a message type
// that the daemons ignore. Systole's kernel retransmits lost ones.

import { defineTransport, Type } from "systole/sdk";
import { createBudget } from "./budget.ts";
import { BINARY, text } from "./codec.ts";
import { readDatagram, writeDatagram } from "./datagram.ts";
import { readKeys } from "./digests.ts";
import { createDrops, type Drop, shouldLog } from "./drops.ts";
import { readHaCf } from "./ha-cf.ts";
import { openMedia } from "./media.ts";
import { Members, type MembersInput } from "./members.ts";
import { complete, hexIn, type Message } from "./message.ts";
import { newGeneration, otherNodes, readSettings, refuseHaresources, refuseNameCollisions } from "./settings.ts";

/** Has no sequence number, so daemons neither acknowledge nor re-request it. */
const SYSTOLE_TYPE = "NS_systole";
/** Rate limits per second: decompressed bytes and response datagrams. Each costs about 40 ms of CPU time. */
const UNPACKED_BYTES = 4 * 1024 * 1024;
const RESPONSE_DATAGRAMS = 4_000;

/**
 * Deadline timer on top of `ctx.sleep`. An earlier deadline starts a new sleep, and the old one is then ignored. The
 * returned function sets the alarm to no later than `dueMs`.
 */
function createAlarm(
  sleep: (ms: number) => Promise<void>,
  nowMs: () => number,
  wake: () => void,
): (dueMs: number) => void {
  let setToMs = Number.POSITIVE_INFINITY;
  return (dueMs) => {
    if (dueMs >= setToMs) return;
    setToMs = dueMs;
    const ring = (): void => {
      if (setToMs !== dueMs) return;
      setToMs = Number.POSITIVE_INFINITY;
      wake();
    };
    // It rejects when the node stops.
    sleep(Math.max(1, dueMs - nowMs())).then(ring, () => undefined);
  };
}

export default defineTransport({
  name: "heartbeat",
  summary: "Member of a cluster of Linux-HA Heartbeat daemons",
  parameters: Type.Object({
    haCf: Type.String({ default: "/etc/ha.d/ha.cf", description: "Heartbeat's configuration file" }),
    authkeys: Type.String({ default: "/etc/ha.d/authkeys", description: "Heartbeat's file with keys" }),
  }),
  // The addresses are in ha.cf, not in a parameter.
  permissions: { net: ["*:*/udp"], read: ["{haCf}", "{authkeys}"] },
  // With all headers and two long names, it still fits an MTU of 1,280.
  provides: { maxBytes: 900, ordered: false, views: false },
  async open(sink, { self, peers, params, fs, udp, log, state, sleep, signal }) {
    const names = peers.map(({ id }) => id);
    refuseNameCollisions([self.id, ...names]);
    const cf = await readSettings(fs, params.haCf, readHaCf);
    await refuseHaresources(cf, [self.id, ...names], state, log.warn);
    const keys = await readSettings(fs, params.authkeys, readKeys);

    for (const line of cf.unsupported)
      log.warn(`"${line}" in ha.cf is not used: Systole knows ucast, bcast and mcast.`);

    const nowMs = (): number => performance.now();
    const origin = await newGeneration(self.id, state, nowMs());
    const members = new Members({ ...cf, origin, nodes: otherNodes(cf, origin.name, names, log.warn) });
    const byName = new Map(peers.map((peer) => [peer.id.toLowerCase(), peer]));

    const countDrop = createDrops();
    const unpacking = createBudget(UNPACKED_BYTES, nowMs);
    const responseBudget = createBudget(RESPONSE_DATAGRAMS, nowMs);
    let isOpen = false;

    const drop = (why: Drop, address: string): void => {
      const line = countDrop(why, address);
      if (line !== undefined) log.warn(line);
    };

    const deliver = ({ from, to, fields }: Message, address: string): void => {
      if (from === origin.name || to !== origin.name) return;
      const peer = byName.get(from);
      const bytes = fields.get("data");
      const link = hexIn(fields, "link");
      if (peer === undefined) drop("not-a-node", address);
      else if (bytes === undefined || link === undefined || link >= media.links) drop("incomplete", address);
      else sink.datagram(peer.id, link, new Uint8Array(bytes));
    };

    const media = await openMedia(cf, self, udp, (bytes, address) => {
      if (!isOpen) return;
      const message = readDatagram(bytes, keys, unpacking);
      if (typeof message === "string") drop(message, address);
      else if (message.type === SYSTOLE_TYPE) deliver(message, address);
      else step({ type: "message", message });
    });

    const step = (input: MembersInput): void => {
      for (const effect of members.step(input, nowMs())) {
        if (effect.type === "log") log[effect.level](effect.text);
        else if (!effect.isAnswer) media.toAll(writeDatagram(effect.fields, keys));
        else if (responseBudget.isLeft()) responseBudget.spend(media.toAll(writeDatagram(effect.fields, keys)));
      }
      setAlarm(members.deadlineMs());
    };
    const setAlarm = createAlarm(sleep, nowMs, () => isOpen && step({ type: "tick" }));

    const close = async (): Promise<void> => {
      isOpen = false;
      await media.close();
    };
    signal.addEventListener("abort", () => void close(), { once: true });

    let unknown = 0;
    isOpen = true;
    step({ type: "tick" });

    return {
      links: media.links,
      send(to, link, bytes) {
        if (!isOpen) return;
        const peer = byName.get(to.toLowerCase());
        if (peer === undefined || link >= media.links) {
          if (shouldLog(++unknown)) log.warn(`Nothing can be sent to "${to}" on link ${link}: it is not configured.`);
          return;
        }
        const head = [text("t", SYSTOLE_TYPE), text("dest", to.toLowerCase()), text("link", link.toString(16))];
        const fields = complete(origin, [...head, { name: "data", type: BINARY, value: bytes }], nowMs());
        media.toOne(peer, link, writeDatagram(fields, keys));
      },
      close,
    };
  },
});
