// IPMI session: mutual authentication (RAKP), encrypted commands and logout.
// Source: IPMI 2.0 specification, 13.17 to 13.24 (open session, RAKP 1 to 4), 22 (commands of a session).
//
// Byte 1 of each response in the login is its status, with 0 for success. Bytes 4 to 7 are this side's session id.

import { randomBytes } from "node:crypto";
import { AgentError, connectUdp, type DatagramContext, type UdpClient } from "systole/sdk";
import { type Account, PRIVILEGES } from "./account.ts";
import { busyFault, commandFault, loginFault, openFault, timeoutError } from "./faults.ts";
import {
  type Command,
  decodeSessionDatagram,
  encodeSessionDatagram,
  hasRightChecksums,
  number32,
  Payload,
  plainDatagram,
  readPlain,
  readResponse,
  requestMessage,
  type SessionKeys,
} from "./packet.ts";
import { constantTimeEqual, hmacOf, SUITES, type Suite } from "./suites.ts";

const KEY_BYTES = 20;
const MAX_NAME_BYTES = 16;
/** Name-only lookup. The HMACs cover this whole byte. */
const BY_NAME = 0x10;
/** Transient completion codes: busy, timeout, starting. */
const TRANSIENT: ReadonlySet<number> = new Set([0xc0, 0xc3, 0xd0, 0xd1, 0xd2]);
const TRANSIENT_TRIES = 5;
const TRANSIENT_DELAY_MS = 200;
/** Login attempts when RAKP 4 is lost and the session does not respond either. */
const LOGINS = 3;
/** For requests that have a fallback. */
const FEW_TRIES = 3;

/** A BMC key may be binary. */
function bmcKeyOf(text: string): Uint8Array {
  const hexadecimal = /^0x((?:[0-9a-f]{2})+)$/i.exec(text)?.[1];
  const bytes = hexadecimal?.match(/../g)?.map((pair) => Number.parseInt(pair, 16));
  return filled("BMC key", bytes === undefined ? new TextEncoder().encode(text) : Uint8Array.from(bytes));
}

/** Pads a key with zeros to its full length. */
function filled(what: string, bytes: Uint8Array): Uint8Array {
  if (bytes.length > KEY_BYTES)
    throw new AgentError("arguments", `The ${what} has ${bytes.length} bytes, and IPMI allows ${KEY_BYTES}.`);
  const key = new Uint8Array(KEY_BYTES);
  key.set(bytes);
  return key;
}

/** Logs in, runs `work` and always logs out. The socket is closed with the call. */
export async function withSession<Result>(
  ctx: DatagramContext,
  account: Account,
  work: (session: Session) => Promise<Result>,
): Promise<Result> {
  const session = await begin(ctx, await connectUdp(ctx, account), account);
  try {
    return await work(session);
  } finally {
    session.close();
  }
}

interface Login {
  readonly keys: SessionKeys;
  /** Session ids: ours is in incoming datagrams, theirs in outgoing ones. */
  readonly own: number;
  readonly theirs: number;
  /** Whether RAKP 4 arrived. The session may be open even without it. */
  readonly isConfirmed: boolean;
}

/** Logs in. If the last step of the login is not confirmed, a first command shows whether the session is open. */
async function begin(ctx: DatagramContext, peer: UdpClient, account: Account): Promise<Session> {
  for (let attempt = 1; ; attempt += 1) {
    const login = await logIn(peer, account);
    const session = new Session(ctx, peer, account, login);
    if (login.isConfirmed) return session;
    try {
      await session.raisePrivilege();
      return session;
    } catch (error) {
      session.close();
      if (attempt === LOGINS) throw error;
    }
  }
}

async function logIn(peer: UdpClient, account: Account): Promise<Login> {
  const { username, password, bmcKey, privilege, timeoutMs } = account;
  const name = new TextEncoder().encode(username);
  if (name.length > MAX_NAME_BYTES)
    throw new AgentError("arguments", `The user name has ${name.length} bytes, and IPMI allows ${MAX_NAME_BYTES}.`);

  const { suite, own, theirs } = await open(peer, account);
  const userKey = filled("password", new TextEncoder().encode(password));
  const role = BY_NAME | PRIVILEGES[privilege];
  const identity = Uint8Array.from([role, name.length, ...name]);
  const ownId = number32(own);
  const theirId = number32(theirs);

  const ownNonce = new Uint8Array(randomBytes(16));
  const rakp1 = Uint8Array.from([0, 0, 0, 0, ...theirId, ...ownNonce, role, 0, 0, name.length, ...name]);
  const response = await peer.request({
    encode: () => plainDatagram(Payload.Rakp1, rakp1),
    decode: (bytes) => responseFor(own, readPlain(bytes, Payload.Rakp2)),
    timeoutMs,
  });
  if (response === undefined) throw timeoutError(account, "it did not answer the login");
  const status = response[1] ?? 0xff;
  if (status !== 0) throw loginFault(account, status);

  const theirNonce = response.subarray(8, 24);
  const theirGuid = response.subarray(24, 40);
  const code = hmacOf(suite, userKey, ownId, theirId, ownNonce, theirNonce, theirGuid, identity);
  if (theirGuid.length < 16 || !constantTimeEqual(code, response.subarray(40, 40 + code.length))) {
    // Frees the BMC's session slot.
    peer.send(plainDatagram(Payload.Rakp3, Uint8Array.from([0, WRONG_CODE, 0, 0, ...theirId])));
    throw loginFault(account, WRONG_CODE);
  }

  const sessionKey = hmacOf(suite, bmcKey ? bmcKeyOf(bmcKey) : userKey, ownNonce, theirNonce, identity);
  const proof = hmacOf(suite, userKey, theirNonce, ownId, identity);
  let tries = 0;
  const last = await peer.request({
    encode(attempt) {
      tries = attempt;
      return plainDatagram(Payload.Rakp3, Uint8Array.from([0, 0, 0, 0, ...theirId, ...proof]));
    },
    decode: (bytes) => responseFor(own, readPlain(bytes, Payload.Rakp4)),
    tries: FEW_TRIES,
    timeoutMs,
  });

  // If only the response was lost, the retransmission hit an open session, and is refused or ignored.
  const isConfirmed = last !== undefined && (tries === 1 || last[1] === 0);
  if (isConfirmed) {
    if (last[1] !== 0) throw loginFault(account, last[1] ?? 0xff);
    const seen = hmacOf(suite, sessionKey, ownNonce, theirId, theirGuid).subarray(0, suite.codeBytes);
    if (!constantTimeEqual(seen, last.subarray(8, 8 + seen.length))) throw loginFault(account, WRONG_CODE);
  }

  // The specification's K1 and K2: HMACs of a block of the byte 1, and of the byte 2.
  const derivedKey = (byte: number): Uint8Array => hmacOf(suite, sessionKey, new Uint8Array(KEY_BYTES).fill(byte));
  const keys = { suite, integrityKey: derivedKey(1), cipherKey: derivedKey(2).subarray(0, 16) };
  return { keys, own, theirs, isConfirmed };
}

/** RAKP: invalid integrity check value. */
const WRONG_CODE = 0x0f;

/** Accepts only responses for this session. A refusal may be truncated before the session id. */
function responseFor(own: number, payload: Uint8Array | undefined): Uint8Array | undefined {
  if (payload === undefined || payload.length < 2) return undefined;
  if (payload.length < 8) return payload[1] === 0 ? undefined : payload;
  return number32(own).every((byte, at) => payload[4 + at] === byte) ? payload : undefined;
}

/**
 * Alternates between the candidate suites, because a BMC may ignore one of them. Any refusal moves on to the next
 * suite: vendors refuse a disabled one with all sorts of codes.
 */
async function open(
  peer: UdpClient,
  account: Account,
): Promise<{ readonly suite: Suite; readonly own: number; readonly theirs: number }> {
  const { cipherSuite, privilege, timeoutMs } = account;
  let suites: readonly Suite[] = cipherSuite === "auto" ? [SUITES["17"], SUITES["3"]] : [SUITES[cipherSuite]];
  const own = randomBytes(4).readUInt32LE() || 1;
  const refusals: number[] = [];
  let tag = 0;

  for (;;) {
    const tried = new Map<number, Suite>();
    const response = await peer.request({
      encode: (attempt) => {
        const suite = suites[(attempt - 1) % suites.length] ?? SUITES["3"];
        tag = (tag + 1) & 0xff;
        tried.set(tag, suite);
        return plainDatagram(Payload.OpenRequest, openRequest(tag, own, privilege, suite));
      },
      decode: (bytes) => {
        const payload = responseFor(own, readPlain(bytes, Payload.OpenResponse));
        const suite = tried.get(payload?.[0] ?? -1);
        return payload === undefined || suite === undefined ? undefined : { payload, suite };
      },
      timeoutMs,
    });
    if (response === undefined) throw refusals.length === 0 ? timeoutError(account) : openFault(account, refusals);

    const { payload, suite } = response;
    const status = payload[1] ?? 0xff;
    if (status === 0 && payload.length >= 12)
      return { suite, own, theirs: new DataView(payload.buffer, payload.byteOffset).getUint32(8, true) };

    suites = suites.filter((one) => one !== suite);
    refusals.push(status);
    if (suites.length === 0) throw openFault(account, refusals);
  }
}

/**
 * The privilege is encoded as by ipmitool, because some BMCs derive keys from this byte and are tested with that tool:
 * 0 (the highest that the suite allows) only for an administrator. Three records follow: authentication, integrity,
 * confidentiality.
 */
function openRequest(tag: number, own: number, privilege: Account["privilege"], suite: Suite): Uint8Array {
  const { authentication, integrity, confidentiality } = suite;
  const level = privilege === "administrator" ? 0 : PRIVILEGES[privilege];
  const records = [authentication, integrity, confidentiality].flatMap((algorithm, type) => [
    ...[type, 0, 0, 8, algorithm, 0, 0, 0],
  ]);
  return Uint8Array.from([tag, level, 0, 0, ...number32(own), ...records]);
}

export class Session {
  readonly #ctx: DatagramContext;
  readonly #peer: UdpClient;
  readonly #account: Account;
  readonly #login: Login;
  #sequence = 0;
  #number = 0;
  /** Received sequence numbers, for replay protection. */
  readonly #received = new Set<number>();

  constructor(ctx: DatagramContext, peer: UdpClient, account: Account, login: Login) {
    this.#ctx = ctx;
    this.#peer = peer;
    this.#account = account;
    this.#login = login;
  }

  /** Raises the session from its initial read-only level to the account's privilege. */
  async raisePrivilege(): Promise<void> {
    // The command Set Session Privilege Level.
    const command = { function: 0x06, command: 0x3b, data: [PRIVILEGES[this.#account.privilege]] };
    await this.command(command, this.#login.isConfirmed ? undefined : FEW_TRIES);
  }

  /** Sends Close Session, and does not wait for the response: an abandoned session expires after a minute. */
  close(): void {
    const close = { function: 0x06, command: 0x3c, data: [...number32(this.#login.theirs)] };
    this.#peer.send(this.#encode(requestMessage(close, this.#nextNumber())));
  }

  /** Resolves with the response data. Rejects with the BMC's error. */
  async command(command: Command, tries?: number): Promise<Uint8Array> {
    for (let attempt = 1; ; attempt += 1) {
      const { completion, data } = await this.#request(command, tries);
      if (completion === 0) return data;
      if (!TRANSIENT.has(completion)) throw commandFault(this.#account, command, completion);
      if (attempt >= TRANSIENT_TRIES) throw busyFault(this.#account, completion);
      await this.#ctx.sleep(TRANSIENT_DELAY_MS * attempt);
    }
  }

  /** Each attempt is a new datagram: a BMC drops duplicates, but responds again to a repeated request. */
  async #request(
    command: Command,
    tries?: number,
  ): Promise<{ readonly completion: number; readonly data: Uint8Array }> {
    const number = this.#nextNumber();
    const { keys, own } = this.#login;
    const response = await this.#peer.request({
      encode: () => this.#encode(requestMessage(command, number)),
      decode: (bytes) => {
        const datagram = decodeSessionDatagram(keys, own, bytes);
        if (datagram === undefined || this.#received.has(datagram.sequence)) return undefined;
        // Some BMCs send wrong checksums. With a valid HMAC they are redundant.
        if (keys.suite.integrity !== 0) this.#received.add(datagram.sequence);
        else if (!hasRightChecksums(datagram.payload)) return undefined;
        return readResponse(datagram.payload, command, number);
      },
      timeoutMs: this.#account.timeoutMs,
      ...(tries === undefined ? {} : { tries }),
    });
    if (response === undefined) throw timeoutError(this.#account, "it stopped answering within the session");
    return response;
  }

  #nextNumber(): number {
    this.#number = (this.#number + 1) % 64;
    return this.#number;
  }

  #encode(message: Uint8Array): Uint8Array {
    const { keys, theirs } = this.#login;
    this.#sequence += 1;
    return encodeSessionDatagram(keys, theirs, this.#sequence, message, new Uint8Array(randomBytes(16)));
  }
}
