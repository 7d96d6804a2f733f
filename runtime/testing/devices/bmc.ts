// Fake BMC for IPMI 2.0 (RMCP+). It shares the packet codec with the driver; test/interop checks that codec against
// real programs.

import {
  type Command,
  decodeSessionDatagram,
  encodeSessionDatagram,
  number32,
  Payload,
  plainDatagram,
  readPlain,
  type SessionKeys,
} from "../../../plugins/fence/ipmi/packet.ts";
import { hmacOf, SUITES, type Suite } from "../../../plugins/fence/ipmi/suites.ts";
import type { DeviceReplies } from "../../../sdk/testing/mod.ts";
import { Outlets } from "./outlets.ts";

/** A BMC has a single outlet. */
const MACHINE = "machine";

/** Settings and injected faults of a `FakeBmc`. */
export interface BmcOptions {
  readonly password?: string;
  readonly bmcKey?: string;
  readonly suites?: readonly ("0" | "1" | "2" | "3" | "17")[];
  /** Ignores a request for an unsupported cipher suite instead of refusing it. */
  readonly isSilent?: boolean;
  /** The highest privilege level of the user `admin`. */
  readonly privilege?: number;
  /** Completion codes with which the first chassis commands fail. */
  readonly refusals?: number[];
  /** Modifies a response before it is encrypted. */
  readonly alter?: (message: Uint8Array) => Uint8Array;
}

const NONCE = new Uint8Array(16).fill(7);
const GUID = new Uint8Array(16).fill(9);
const SESSION_ID = 0x0a0b0c0d;
/** Completion code: not supported in the present state. */
const NOT_POSSIBLE = 0xd5;

/** A fake IPMI BMC with one user, `admin`, and one session at a time. */
export class FakeBmc {
  readonly outlets = new Outlets([MACHINE]);
  /** Executed chassis commands: 0 for off, 1 for on. */
  readonly switched: number[] = [];
  /** Its errors for chassis commands, for `TruthfulWorld.errorReplies`. */
  readonly errorReplies: DeviceReplies = {
    "node busy": (request) => this.#refuse(request, [0xc0]),
    "insufficient privilege": (request) => this.#refuse(request, [0xd4]),
    "an unspecified error, padded with zeros": (request) => this.#refuse(request, [0xff, 0, 0, 0, 0]),
  };
  /** Its truncated chassis statuses, for `TruthfulWorld.stateReplies`. */
  readonly stateReplies: DeviceReplies = {
    "an empty status": (request) => this.#refuse(request, [0]),
    "a status of one byte": (request) => this.#refuse(request, [0, 0]),
  };
  isOpen = false;
  readonly #options: BmcOptions;
  #suite: Suite = SUITES["3"];
  #clientSession = new Uint8Array(4);
  #nonce = new Uint8Array();
  #identity = new Uint8Array();
  #keys: SessionKeys | undefined;
  #sequence = 0;
  #highest = 0;

  constructor(options: BmcOptions = {}) {
    this.#options = options;
  }

  /** The actual power state. */
  get power(): "on" | "off" {
    return this.outlets.actualPower(MACHINE) ?? "on";
  }

  /** Returns the responses to a datagram; none for an invalid one. */
  receive(bytes: Uint8Array): readonly Uint8Array[] {
    if (this.outlets.faults.silent === true) return [];
    const opens = readPlain(bytes, Payload.OpenRequest);
    if (opens) return this.#open(opens);
    const rakp1 = readPlain(bytes, Payload.Rakp1);
    if (rakp1) return this.#rakp2(rakp1);
    const rakp3 = readPlain(bytes, Payload.Rakp3);
    if (rakp3) return this.#rakp4(rakp3);
    const request = this.#keys && decodeSessionDatagram(this.#keys, SESSION_ID, bytes);
    if (this.#keys === undefined || request === undefined || !this.isOpen) return [];
    // The specification requires dropping replayed datagrams.
    if (this.#keys.suite.integrity !== 0 && request.sequence <= this.#highest) return [];
    this.#highest = request.sequence;
    return this.#respond(this.#keys, request.payload);
  }

  /** Answers a chassis command of the session with this completion code and data, without executing it. */
  #refuse(bytes: Uint8Array, response: readonly number[]): Uint8Array | undefined {
    const message = this.#keys && decodeSessionDatagram(this.#keys, SESSION_ID, bytes)?.payload;
    return this.#keys !== undefined && message?.[1] === 0 ? this.#respond(this.#keys, message, response)[0] : undefined;
  }

  #keyOf(text: string): Uint8Array {
    const key = new Uint8Array(20);
    key.set(new TextEncoder().encode(text));
    return key;
  }

  #open(request: Uint8Array): readonly Uint8Array[] {
    const [tag = 0] = request;
    this.#clientSession = request.slice(4, 8);
    const authentication = request[12];
    const integrity = request[20];
    const confidentiality = request[28];
    const has = this.#options.suites ?? ["3", "17"];
    const found = has
      .map((id) => SUITES[id])
      .find(
        (suite) =>
          suite.authentication === authentication &&
          suite.integrity === integrity &&
          suite.confidentiality === confidentiality,
      );
    if (found === undefined) {
      if (this.#options.isSilent === true) return [];
      return [plainDatagram(Payload.OpenResponse, Uint8Array.from([tag, 0x11, 0, 0, ...this.#clientSession]))];
    }
    this.#suite = found;
    const records = request.subarray(8);
    const response = [tag, 0, 4, 0, ...this.#clientSession, ...number32(SESSION_ID), ...records];
    return [plainDatagram(Payload.OpenResponse, Uint8Array.from(response))];
  }

  /** Answers RAKP message 1 of the key exchange. Status 0x0d is "unauthorized name", and 0x0a "unauthorized role". */
  #rakp2(request: Uint8Array): readonly Uint8Array[] {
    const refused = (status: number) => [
      plainDatagram(Payload.Rakp2, Uint8Array.from([0, status, 0, 0, ...this.#clientSession])),
    ];

    const [role = 0, length = 0] = [request[24], request[27]];
    const name = request.slice(28, 28 + length);
    if (new TextDecoder().decode(name) !== "admin") return refused(0x0d);
    if ((role & 0x0f) > (this.#options.privilege ?? 4)) return refused(0x0a);

    this.#nonce = request.slice(8, 24);
    this.#identity = Uint8Array.from([role, length, ...name]);

    const key = this.#keyOf(this.#options.password ?? "secret");
    const code = hmacOf(
      this.#suite,
      key,
      this.#clientSession,
      number32(SESSION_ID),
      this.#nonce,
      NONCE,
      GUID,
      this.#identity,
    );
    return [
      plainDatagram(Payload.Rakp2, Uint8Array.from([0, 0, 0, 0, ...this.#clientSession, ...NONCE, ...GUID, ...code])),
    ];
  }

  /** Answers RAKP message 3, which opens the session. Status 0x0f is "invalid integrity check value". */
  #rakp4(request: Uint8Array): readonly Uint8Array[] {
    if (request[1] !== 0) return [];
    const suite = this.#suite;
    const userKey = this.#keyOf(this.#options.password ?? "secret");
    const proof = hmacOf(suite, userKey, NONCE, this.#clientSession, this.#identity);
    if (!proof.every((byte, at) => request[8 + at] === byte))
      return [plainDatagram(Payload.Rakp4, Uint8Array.from([0, 0x0f, 0, 0, ...this.#clientSession]))];
    const bmcKey = this.#options.bmcKey === undefined ? userKey : this.#keyOf(this.#options.bmcKey);
    const key = hmacOf(suite, bmcKey, this.#nonce, NONCE, this.#identity);
    const constant = (byte: number): Uint8Array => hmacOf(suite, key, new Uint8Array(20).fill(byte));
    this.#keys = { suite, integrityKey: constant(1), cipherKey: constant(2).subarray(0, 16) };
    this.isOpen = true;
    this.#highest = 0;
    const seen = hmacOf(suite, key, this.#nonce, number32(SESSION_ID), GUID).subarray(0, suite.codeBytes);
    return [plainDatagram(Payload.Rakp4, Uint8Array.from([0, 0, 0, 0, ...this.#clientSession, ...seen]))];
  }

  #respond(sessionKeys: SessionKeys, message: Uint8Array, refusal?: readonly number[]): readonly Uint8Array[] {
    const netFunction = (message[1] ?? 0) >> 2;
    const number = message[4] ?? 0;
    const command = message[5] ?? 0;
    const response = refusal ?? this.#execute({ function: netFunction, command, data: [...message.subarray(6, -1)] });
    const to = [0x81, (netFunction + 1) << 2];
    const rest = [0x20, number, command, ...response];
    const sum = (bytes: readonly number[]) => -bytes.reduce((all, byte) => all + byte, 0) & 0xff;
    const whole = Uint8Array.from([...to, sum(to), ...rest, sum(rest)]);
    this.#sequence += 1;
    const altered = this.#options.alter?.(whole) ?? whole;
    const theirs = new DataView(this.#clientSession.buffer).getUint32(0, true);
    return [
      encodeSessionDatagram(sessionKeys, theirs, this.#sequence, altered, new Uint8Array(16).fill(this.#sequence)),
    ];
  }

  /** Returns the completion code and the data. */
  #execute({ function: netFunction, command, data }: Command): readonly number[] {
    // Application commands: Get System GUID, Set Session Privilege Level, Close Session.
    if (netFunction === 0x06 && command === 0x37) return [0, ...GUID];
    if (netFunction === 0x06 && command === 0x3b) return [0, data[0] ?? 0];
    if (netFunction === 0x06 && command === 0x3c) {
      this.isOpen = false;
      return [0];
    }

    // Chassis commands: Get Chassis Status (1) and Chassis Control (2). 0xc1 means "invalid command".
    const refusal = this.#options.refusals?.shift();
    if (refusal !== undefined) return [refusal];
    if (command === 0x01) return [0, this.outlets.reportedPower(MACHINE) === "on" ? 0x21 : 0x20, 0, 0x40, 0];
    if (command !== 0x02) return [0xc1];
    this.switched.push(data[0] ?? 0);
    return [this.outlets.switch(MACHINE, data[0] === 1 ? "on" : "off") ? 0 : NOT_POSSIBLE];
  }
}
