// Encrypts and authenticates every datagram between nodes, above the transport. The cipher is AES-256-GCM, with a key
// for each sender and incarnation that is derived from the cluster key. A receiver accepts each datagram at most once.
//
// The header is plaintext but authenticated. Wire version and feature level come first and never move, so that every
// release can report what it does not understand.
//
//   0  magic "S"          4  cluster (hash of its name)    20  session (random)             36  counter
//   1  wire version      12  sender id                     28  incarnation of the sender    44  ciphertext, then 16 bytes of tag
//   2  feature level     16  receiver id
//
// When the machine of a node is replaced, the new machine gets a higher generation number, by which peers refuse the
// old one. The number is masked into the second half of the session.
//
// A session is the random number that one incarnation sends in all its headers. It goes into the key's derivation.

import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from "node:crypto";
import { assert } from "../../kernel/assert.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import { MAX_GENERATION } from "../../model/records/roster.ts";

/** Version of the header and the encryption. A node supports exactly one, and reports peers that use another. */
export const WIRE_VERSION = 1;

/** Header and tag. */
export const ENCRYPTION_OVERHEAD_BYTES = 60;

const HEADER_BYTES = 44;
const TAG_BYTES = 16;
const MAGIC = 0x53;
const CLUSTER_BYTES = 8;
const SESSION_BYTES = 8;
const GCM_OPTIONS = { authTagLength: TAG_BYTES };

/**
 * How far a datagram may lag behind the sender's newest: covers a bulk transfer on one link and heartbeats on a slow
 * one.
 */
const REPLAY_WINDOW = 8192;

/** Far below the AES-GCM limit for one key, and far above what one incarnation sends. */
const MAX_COUNTER = 2 ** 47;

/** Why a datagram was dropped. */
export type DecryptionFailure =
  | "not-systole"
  | "too-new"
  | "too-old"
  | "foreign-cluster"
  | "unknown-node"
  | "misdirected"
  | "misnumbered"
  | "wrong-key"
  | "old-life"
  | "replayed";

/** A decrypted datagram. `bytes` is newly allocated. */
export interface Decrypted {
  readonly from: NodeId;
  readonly incarnation: Incarnation;
  readonly featureLevel: number;
  readonly bytes: Uint8Array;
  /** The sender is a machine that was replaced. It must not be taken for its node. */
  readonly isReplaced?: true;
}

/** The cluster keys, 256 bits each. There are two only during a key rotation. */
export interface ClusterKeys {
  /** Encrypts and decrypts. */
  readonly key: Uint8Array;
  /** Only decrypts. */
  readonly otherKey?: Uint8Array;
}

export interface CipherOptions extends ClusterKeys {
  readonly cluster: string;
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly featureLevel: number;
  readonly peers: readonly NodeId[];
  readonly generation?: number | undefined;
  /** Whether a peer's later incarnation may not replace the known one yet (copies.ts). */
  readonly holdsBack?: (sender: Omit<Decrypted, "bytes">) => boolean;
}

interface PeerSession {
  readonly session: Buffer;
  readonly incarnation: Incarnation;
  /** The session's derived keys, one for each cluster key. */
  keys: readonly Buffer[];
  readonly window: ReplayWindow;
}

/** Encrypts and decrypts the datagrams of one incarnation of a node. */
export class DatagramCipher {
  readonly #options: CipherOptions;
  readonly #cluster: Buffer;
  readonly #session: Buffer;
  /** The header of this node's datagrams. Only the receiver and the counter change. */
  readonly #header: Buffer;
  #clusterKeys: readonly Uint8Array[] = [];
  #key: Buffer = Buffer.alloc(0);
  #peers: ReadonlySet<NodeId>;
  readonly #sessions = new Map<NodeId, PeerSession>();
  readonly #earliest = new Map<NodeId, Incarnation>();
  #generations: ReadonlyMap<NodeId, number> = new Map();
  #counter = 0;

  constructor(options: CipherOptions) {
    this.#options = options;
    this.#session = newSession(options);
    this.#cluster = clusterHash(options.cluster);
    this.#header = newHeader(options, this.#cluster, this.#session);
    this.#peers = new Set(options.peers);
    this.setKeys(options);
  }

  /** Accepts datagrams from these peers only. */
  setPeers(peers: readonly NodeId[]): void {
    this.#peers = new Set(peers);
  }

  /** The lowest generation that is accepted of each peer. */
  setGenerations(generations: ReadonlyMap<NodeId, number>): void {
    this.#generations = generations;
    for (const [peer, { session, incarnation }] of this.#sessions)
      if (this.#isReplaced(peer, session, incarnation)) this.#sessions.delete(peer);
  }

  #isReplaced(peer: NodeId, session: Buffer, incarnation: Incarnation): boolean {
    const lowest = this.#generations.get(peer) ?? 0;
    return lowest > 0 && generationOf(session, incarnation) < lowest;
  }

  /** Treats earlier incarnations of this peer as replays. */
  refuseBefore(peer: NodeId, incarnation: Incarnation): void {
    this.#earliest.set(peer, incarnation);
  }

  setKeys({ key, otherKey }: ClusterKeys): void {
    this.#clusterKeys = otherKey === undefined ? [key] : [key, otherKey];
    [this.#key = this.#key] = this.#deriveKeys(this.#options.self, this.#session);
    for (const [peer, state] of this.#sessions) state.keys = this.#deriveKeys(peer, state.session);
  }

  encrypt(to: NodeId, plain: Uint8Array): Uint8Array {
    this.#counter += 1;
    assert(this.#counter < MAX_COUNTER, "the counter of encrypted datagrams has run out");
    const header = this.#header;
    header.writeUInt32BE(to, 16);
    writeUint64(header, this.#counter, 36);

    const cipher = createCipheriv("aes-256-gcm", this.#key, nonceOf(header), GCM_OPTIONS);
    cipher.setAAD(header);
    const body = cipher.update(plain);
    cipher.final();
    return Buffer.concat([header, body, cipher.getAuthTag()]);
  }

  /**
   * Returns the plaintext, or why the datagram is dropped. Never throws. `sender` is the node that owns the source
   * address. Without that check, a node configured with another's id would pass for its later incarnation, and the
   * other would be fenced.
   */
  decrypt(encrypted: Uint8Array, sender?: NodeId): Decrypted | DecryptionFailure | "held-back" {
    const bytes = Buffer.from(encrypted.buffer, encrypted.byteOffset, encrypted.byteLength);
    const fault = this.#checkHeader(bytes, this.#peers);
    if (fault !== undefined) return fault;

    const from = bytes.readUInt32BE(12);
    if (sender !== undefined && from !== sender) return "misnumbered";

    const incarnation = readUint64(bytes, 28);
    const counter = readUint64(bytes, 36);
    const known = this.#sessions.get(from);
    const current = known !== undefined && hasAt(bytes, 20, known.session) ? known : undefined;
    if (current !== undefined && !current.window.isNew(counter)) return "replayed";

    const session = current?.session ?? bytes.subarray(20, 28);
    const keys = current?.keys ?? this.#deriveKeys(from, session);
    const plain = decryptWithAny(bytes, keys);
    if (plain === undefined) return "wrong-key";

    const featureLevel = bytes.readUInt16BE(2);
    if (current === undefined && this.#isReplaced(from, session, incarnation))
      return { from, incarnation, featureLevel, bytes: plain, isReplaced: true };
    if (incarnation < (this.#earliest.get(from) ?? 0)) return "old-life";

    let state = current;
    if (state === undefined) {
      // Only a later incarnation replaces the known one; an earlier one must be a replay.
      if (known !== undefined && known.incarnation >= incarnation) return "old-life";
      if (known !== undefined && this.#options.holdsBack?.({ from, incarnation, featureLevel })) return "held-back";
      state = { session: Buffer.from(session), incarnation, keys, window: new ReplayWindow() };
      this.#sessions.set(from, state);
    }
    state.window.add(counter);
    return { from, incarnation: state.incarnation, featureLevel, bytes: plain };
  }

  /** Decrypts a datagram of any node that has the key, and remembers nothing of it. So it may be a replay. */
  authenticate(encrypted: Uint8Array): Decrypted | undefined {
    const bytes = Buffer.from(encrypted.buffer, encrypted.byteOffset, encrypted.byteLength);
    if (this.#checkHeader(bytes) !== undefined) return undefined;

    const from = bytes.readUInt32BE(12);
    const plain = decryptWithAny(bytes, this.#deriveKeys(from, bytes.subarray(20, 28)));
    return plain && { from, incarnation: readUint64(bytes, 28), featureLevel: bytes.readUInt16BE(2), bytes: plain };
  }

  #checkHeader(bytes: Buffer, senders?: ReadonlySet<NodeId>): DecryptionFailure | undefined {
    if (bytes.length < HEADER_BYTES + TAG_BYTES || bytes[0] !== MAGIC) return "not-systole";
    const version = bytes[1] ?? 0;
    if (version > WIRE_VERSION) return "too-new";
    if (version < WIRE_VERSION) return "too-old";
    if (!hasAt(bytes, 4, this.#cluster)) return "foreign-cluster";
    const from = bytes.readUInt32BE(12);
    if (senders?.has(from) === false) return "unknown-node";
    if (bytes.readUInt32BE(16) !== this.#options.self) return "misdirected";
    return undefined;
  }

  #deriveKeys(sender: NodeId, session: Uint8Array): readonly Buffer[] {
    const info = Buffer.alloc(8);
    info.writeUInt32BE(WIRE_VERSION, 0);
    info.writeUInt32BE(sender, 4);
    const context = Buffer.concat([Buffer.from("systole datagram"), info, session]);
    return this.#clusterKeys.map((key) => Buffer.from(hkdfSync("sha256", key, this.#cluster, context, 32)));
  }
}

function newHeader({ self, incarnation, featureLevel }: CipherOptions, cluster: Buffer, session: Buffer): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header[0] = MAGIC;
  header[1] = WIRE_VERSION;
  header.writeUInt16BE(featureLevel, 2);
  header.set(cluster, 4);
  header.writeUInt32BE(self, 12);
  header.set(session, 20);
  writeUint64(header, incarnation, 28);
  return header;
}

/** Compares public bytes in place. For so few, that is cheaper than a view and a native call. */
function hasAt(bytes: Buffer, start: number, expected: Buffer): boolean {
  for (let at = 0; at < expected.length; at += 1) if (bytes[start + at] !== expected[at]) return false;
  return true;
}

function newSession({ incarnation, generation }: CipherOptions): Buffer {
  const session = randomBytes(SESSION_BYTES);
  if (generation !== undefined) session.writeInt32BE(generationMask(session, incarnation) ^ generation, 4);
  return session;
}

/**
 * The generation that a session carries; 0 for a node's first machine, whose session is all random. By chance, one in a
 * million of those sessions reads as a later generation.
 */
function generationOf(session: Buffer, incarnation: Incarnation): number {
  const generation = (generationMask(session, incarnation) ^ session.readInt32BE(4)) >>> 0;
  return generation <= MAX_GENERATION ? generation : 0;
}

/**
 * The mask of the generation. It depends on the incarnation, so that the sessions of two incarnations still differ in
 * all 64 bits: each session yields an encryption key.
 */
function generationMask(session: Buffer, incarnation: Incarnation): number {
  return createHash("sha256").update(session.subarray(0, 4)).update(`${incarnation}`).digest().readInt32BE(0);
}

function decryptWithAny(bytes: Buffer, keys: readonly Buffer[]): Uint8Array | undefined {
  for (const key of keys) {
    const plain = decryptWith(bytes, key);
    if (plain !== undefined) return plain;
  }
  return undefined;
}

function decryptWith(bytes: Buffer, key: Buffer): Uint8Array | undefined {
  const header = bytes.subarray(0, HEADER_BYTES);
  const end = bytes.length - TAG_BYTES;
  const decipher = createDecipheriv("aes-256-gcm", key, nonceOf(header), GCM_OPTIONS);
  decipher.setAAD(header);
  decipher.setAuthTag(bytes.subarray(end));
  const plain = decipher.update(bytes.subarray(HEADER_BYTES, end));
  try {
    decipher.final();
  } catch {
    return undefined;
  }
  return plain;
}

/** 96 bits: zeroes and the counter. The key belongs to one session, so no nonce is used twice with it. */
function nonceOf(header: Buffer): Buffer {
  const nonce = Buffer.allocUnsafe(12);
  for (let at = 0; at < nonce.length; at += 1) nonce[at] = at < 4 ? 0 : (header[32 + at] ?? 0);
  return nonce;
}

function clusterHash(name: string): Buffer {
  return createHash("sha256").update("systole cluster\0").update(name).digest().subarray(0, CLUSTER_BYTES);
}

function writeUint64(buffer: Buffer, value: number, at: number): void {
  buffer.writeUInt32BE(Math.floor(value / 2 ** 32), at);
  buffer.writeUInt32BE(value % 2 ** 32, at + 4);
}

function readUint64(buffer: Buffer, at: number): number {
  return buffer.readUInt32BE(at) * 2 ** 32 + buffer.readUInt32BE(at + 4);
}

/** Ring of bits that records which of a sender's last REPLAY_WINDOW counters have been seen. */
class ReplayWindow {
  readonly #bits = new Uint32Array(REPLAY_WINDOW / 32);
  #newest = 0;

  isNew(counter: number): boolean {
    if (counter > this.#newest) return true;
    if (counter <= this.#newest - REPLAY_WINDOW) return false;
    const slot = counter % REPLAY_WINDOW;
    return ((this.#bits[slot >>> 5] ?? 0) & (1 << (slot & 31))) === 0;
  }

  add(counter: number): void {
    if (counter > this.#newest) {
      const passed = Math.min(counter - this.#newest, REPLAY_WINDOW);
      for (let step = 1; step <= passed; step += 1) this.#clear((this.#newest + step) % REPLAY_WINDOW);
      this.#newest = counter;
    }
    const slot = counter % REPLAY_WINDOW;
    this.#bits[slot >>> 5] = (this.#bits[slot >>> 5] ?? 0) | (1 << (slot & 31));
  }

  #clear(slot: number): void {
    this.#bits[slot >>> 5] = (this.#bits[slot >>> 5] ?? 0) & ~(1 << (slot & 31));
  }
}
