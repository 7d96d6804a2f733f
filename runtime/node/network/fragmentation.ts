// Splits datagrams to fit the minimum IPv6 MTU of 1,280 bytes, so that nothing depends on IP fragments or path MTU
// discovery: tunnels and firewalls silently drop both.
//
// The channel fragments messages by itself. This is for the few datagrams that grow with the cluster, such as a view of
// 20 nodes. Losing one part loses the whole datagram, which the protocol tolerates.

import * as Type from "typebox";
import type { Datagram } from "../../kernel/membership/datagram.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { closed } from "../../model/values/schema.ts";
import { createCodec, type Decoded } from "../../protocol/codec.ts";
import { createDatagramCodec } from "../../protocol/codec-datagram.ts";
import { HeartbeatTemplate } from "../../protocol/heartbeat-template.ts";
import type { RosterDatagram } from "../../protocol/peer/roster-announcement.ts";
import { count } from "../../services/wire/fields.ts";
import { type Decrypted, ENCRYPTION_OVERHEAD_BYTES } from "./encryption.ts";

/** The largest encrypted datagram: 1,280 less the headers of IPv6 (40) and UDP (8). */
export const DATAGRAM_BYTES = 1_232;

/** Encoding overhead of a part. */
const PART_HEAD_BYTES = 64;
/** Enough for the largest datagram over the narrowest transport. */
const MAX_PARTS = 256;
/** Incomplete datagrams kept for each sender: two for each of the maximum number of links. */
const MAX_INCOMPLETE = 16;

const partSchema = closed({
  type: Type.Literal("part"),
  /** Counts the sender's split datagrams. */
  id: count,
  index: Type.Integer({ minimum: 0, maximum: MAX_PARTS - 1 }),
  of: Type.Integer({ minimum: 2, maximum: MAX_PARTS }),
  bytes: Type.Refine(
    Type.Unsafe<Uint8Array>({}),
    (value) => value instanceof Uint8Array && value.length <= DATAGRAM_BYTES,
  ),
});

type Part = Type.Static<typeof partSchema>;

/** Encodes and decodes datagrams, splitting and reassembling large ones. */
export class DatagramParts {
  readonly #datagrams = createDatagramCodec();
  readonly #parts = createCodec<Part>([partSchema], { maxBytes: DATAGRAM_BYTES, maxDepth: 2, maxItems: 16 });
  readonly #plainBytes: number;
  /** The received parts by sender, then by incarnation and id (oldest first), then by index. */
  readonly #incomplete = new Map<NodeId, Map<string, Map<number, Uint8Array>>>();
  #lastId = 0;
  /** The last encoding, for reuse: the same heartbeat goes to every peer on every link. */
  #last: { readonly datagram: object; readonly whole: Uint8Array } | undefined;
  #ownTemplate: HeartbeatTemplate | undefined;
  readonly #peerTemplates = new Map<NodeId, HeartbeatTemplate | undefined>();

  /** `maxBytes`: the largest encrypted datagram that the transport may get. */
  constructor(maxBytes: number) {
    this.#plainBytes = maxBytes - ENCRYPTION_OVERHEAD_BYTES;
  }

  /** The plaintexts to send. They are valid until the next call. */
  encode(datagram: Datagram | RosterDatagram): readonly Uint8Array[] {
    if (this.#last?.datagram !== datagram) this.#last = { datagram, whole: this.#encodeWhole(datagram) };
    const { whole } = this.#last;
    if (whole.length <= this.#plainBytes) return [whole];
    const size = this.#plainBytes - PART_HEAD_BYTES;
    const of = Math.ceil(whole.length / size);
    this.#lastId += 1;
    return Array.from({ length: of }, (_, index) => {
      const bytes = whole.subarray(index * size, (index + 1) * size);
      return this.#parts.encode({ type: "part", id: this.#lastId, index, of, bytes });
    });
  }

  /** The datagram or a rejection; undefined while parts are missing. Never throws. */
  decode(decrypted: Pick<Decrypted, "from" | "incarnation" | "bytes">): Decoded<Datagram | RosterDatagram> | undefined {
    const decoded = this.#decodeWhole(decrypted.from, decrypted.bytes);
    if (!("rejection" in decoded) || decoded.rejection.code !== "unknown-type") return decoded;
    const part = this.#parts.decode(decrypted.bytes);
    if ("rejection" in part) return decoded;
    const whole = this.#join(decrypted.from, `${decrypted.incarnation} ${part.value.id}`, part.value);
    return whole && this.#decodeWhole(decrypted.from, whole);
  }

  #encodeWhole(datagram: Datagram | RosterDatagram): Uint8Array {
    if (datagram.type === "heartbeat") {
      const bytes = this.#ownTemplate?.encode(datagram);
      if (bytes !== undefined) return bytes;
      this.#ownTemplate = HeartbeatTemplate.of(datagram);
    }
    return this.#datagrams.encode(datagram);
  }

  #decodeWhole(from: NodeId, bytes: Uint8Array): Decoded<Datagram | RosterDatagram> {
    const value = this.#peerTemplates.get(from)?.decode(bytes);
    if (value !== undefined) return { value };

    const decoded = this.#datagrams.decode(bytes);
    if ("value" in decoded && decoded.value.type === "heartbeat")
      this.#peerTemplates.set(from, HeartbeatTemplate.of(decoded.value));
    return decoded;
  }

  #join(from: NodeId, key: string, { index, of, bytes }: Part): Uint8Array | undefined {
    const incomplete = this.#incomplete.get(from) ?? new Map<string, Map<number, Uint8Array>>();
    const parts = incomplete.get(key) ?? new Map<number, Uint8Array>();
    this.#incomplete.set(from, incomplete.set(key, parts.set(index, bytes)));
    if (parts.size >= of) {
      incomplete.delete(key);
      return new Uint8Array(Buffer.concat([...parts].sort(([a], [b]) => a - b).map(([, part]) => part)));
    }
    const [oldest = key] = incomplete.keys();
    if (incomplete.size > MAX_INCOMPLETE) incomplete.delete(oldest);
    return undefined;
  }
}
