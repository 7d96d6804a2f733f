// Fake SNMP PDU with four outlets. It follows the vendor's MIB and accepts an SNMPv3 user or a community.

import {
  type Item,
  item,
  numberItem,
  oidItem,
  readFirst,
  readItems,
  readNumber,
  readOid,
  Tag,
  textItem,
} from "../../../plugins/fence/pdu/ber.ts";
import { MODELS } from "../../../plugins/fence/pdu/models.ts";
import { Kind } from "../../../plugins/fence/pdu/request.ts";
import { type Engine, emptyHmac, hmacOf, type Keys, keysOf, type User } from "../../../plugins/fence/pdu/security.ts";
import type { DeviceReplies } from "../../../sdk/testing/mod.ts";
import { Outlets } from "./outlets.ts";

const OUTLETS = ["1", "2", "3", "4"];
const ENGINE = Uint8Array.from([0x80, 0, 0, 0, 4, 1, 2, 3]);

/** Settings and injected faults of a `FakePdu`. */
export interface PduOptions {
  /** Modifies a response before it is authenticated. */
  readonly alter?: (request: Uint8Array) => Uint8Array;
  /** Index in MODELS. Default 0. */
  readonly model?: number;
  /** Outlet names. */
  readonly names?: readonly string[];
  /** What the meter of each outlet shows. Default: no meters. */
  readonly watts?: readonly number[];
  /** Simulates a reboot: rejects one message as not in the time window. */
  readonly hasStarted?: boolean;
}

/** An SNMPv3 user with authentication and without encryption. */
export interface PduUser {
  readonly name: string;
  readonly password: string;
  readonly hash: "md5" | "sha1" | "sha224" | "sha256" | "sha384" | "sha512";
}

/** The response to a GET or a SET that is not executed. */
interface Refusal {
  readonly error: number;
  readonly value: Uint8Array;
  /** Default: the requested one. */
  readonly oid?: string;
}

/** A fake SNMP PDU. */
export class FakePdu {
  readonly outlets = new Outlets(OUTLETS);
  /** Its errors, for `TruthfulWorld.errorReplies`. */
  readonly errorReplies: DeviceReplies = {
    noSuchName: (request) => this.#refuse(request, { error: 2, value: item(Tag.Null) }),
    "genErr with the value for off": (request) => this.#refuse(request, { error: 5, value: this.#offValue }),
  };
  /** Its responses without a known state of the outlet, for `TruthfulWorld.stateReplies`. */
  readonly stateReplies: DeviceReplies = {
    "state 99": (request) => this.#refuse(request, { error: 0, value: numberItem(99) }),
    "a text": (request) => this.#refuse(request, { error: 0, value: textItem("") }),
    "another variable": (request) =>
      this.#refuse(request, { error: 0, value: this.#offValue, oid: "1.3.6.1.2.1.1.7.0" }),
  };
  #refusal: Refusal | undefined;
  readonly #options: PduOptions;
  readonly #user: User | undefined;
  readonly #keys: Keys | undefined;
  #boots = 7;

  /** Without a user, the community is "private". */
  constructor(options: PduOptions = {}, user?: PduUser) {
    this.#options = options;
    this.#user = user && { ...user, privacyPassword: undefined, cipher: "aes" };
    this.#keys = this.#user && keysOf(this.#user, this.#engine);
  }

  get #engine(): Engine {
    return { id: ENGINE, boots: this.#boots, time: 1_000 };
  }

  /** The actual power of all outlets, in order. */
  get powers(): readonly ("on" | "off")[] {
    return OUTLETS.map((name) => this.outlets.actualPower(name) ?? "on");
  }

  /** Returns the responses to a datagram; none for an invalid one. */
  receive(bytes: Uint8Array): readonly Uint8Array[] {
    if (this.outlets.faults.silent === true) return [];
    const parts = readItems(readFirst(bytes)?.content ?? bytes) ?? [];
    return this.#user === undefined ? this.#receiveCommunity(parts) : this.#receiveUser(parts);
  }

  get #offValue(): Uint8Array {
    return numberItem(this.#model.state.off);
  }

  /** Undefined for a request other than GET and SET. */
  #refuse(bytes: Uint8Array, refusal: Refusal): Uint8Array | undefined {
    this.#refusal = refusal;
    const [response] = this.receive(bytes);
    const isUsed = this.#refusal === undefined;
    this.#refusal = undefined;
    return isUsed ? response : undefined;
  }

  #receiveCommunity([version, community, request]: readonly Item[]): readonly Uint8Array[] {
    if (new TextDecoder().decode(community?.content) !== "private" || request === undefined) return [];
    return [item(Tag.Sequence, numberItem(readNumber(version) ?? 0), textItem("private"), this.#respond(request))];
  }

  #receiveUser([, head, security, data]: readonly Item[]): readonly Uint8Array[] {
    const [number, , flags] = readItems(head?.content ?? ENGINE) ?? [];
    const [id, boots, , name] = readItems(readFirst(security?.content ?? ENGINE)?.content ?? ENGINE) ?? [];
    const [, , request] = readItems(data?.content ?? ENGINE) ?? [];
    if (request === undefined) return [];
    const report = (counter: number, keys?: Keys) => {
      const variable = item(Tag.Sequence, oidItem(`1.3.6.1.6.3.15.1.1.${counter}.0`), numberItem(1));
      const zeros = [numberItem(0), numberItem(0), numberItem(0)];
      return [this.#encode(number, item(Kind.Report, ...zeros, item(Tag.Sequence, variable)), keys)];
    };

    // The usmStats counters of RFC 3414: 4 unknown engine, 3 unknown user, 1 unsupported level, 2 not in time window.
    if (id?.content.length === 0) return report(4);
    if (new TextDecoder().decode(name?.content) !== this.#user?.name) return report(3);
    if (((flags?.content[0] ?? 0) & 1) === 0) return report(1);
    if (this.#options.hasStarted === true && this.#boots === 7) this.#boots = 8;
    if (readNumber(boots) !== this.#boots) return report(2, this.#keys);
    return [this.#encode(number, this.#respond(request), this.#keys)];
  }

  #encode(number: Item | undefined, response: Uint8Array, keys: Keys | undefined): Uint8Array {
    const flags = textItem(Uint8Array.of(keys === undefined ? 0 : 1));
    const head = item(Tag.Sequence, numberItem(readNumber(number) ?? 0), numberItem(1_500), flags, numberItem(3));
    const { id, boots, time } = this.#engine;
    const data = item(Tag.Sequence, textItem(id), textItem(""), response);
    const withCode = (code: Uint8Array) => {
      const who = [textItem(id), numberItem(boots), numberItem(time), textItem(this.#user?.name ?? "")];
      const security = textItem(item(Tag.Sequence, ...who, textItem(code), textItem("")));
      return item(Tag.Sequence, numberItem(3), head, security, data);
    };
    const plain = withCode(emptyHmac(keys));
    return keys === undefined ? plain : withCode(hmacOf(keys, plain));
  }

  #respond({ tag, content }: Item): Uint8Array {
    const [number, , , list] = readItems(content) ?? [];
    const [pair] = readItems(list?.content ?? content) ?? [];
    const [name, value] = readItems(pair?.content ?? content) ?? [];
    const requested = (name && readOid(name)) ?? "";
    const refusal = this.#refusal;
    if (refusal !== undefined && tag !== Kind.Next) {
      this.#refusal = undefined;
      return this.#response(number, refusal.error, refusal.oid ?? requested, refusal.value);
    }

    const all = this.#variables();
    const oid = tag === Kind.Next ? Object.keys(all).find((one) => isAfter(one, requested)) : requested;
    const isDone = tag !== Kind.Set || this.#set(requested, readNumber(value));
    const found = tag === Kind.Set ? numberItem(readNumber(value) ?? 0) : all[oid ?? ""];
    const error = isDone && found !== undefined ? 0 : 2;
    return this.#response(number, error, oid ?? requested, found ?? item(Tag.Null));
  }

  #response(number: Item | undefined, error: number, oid: string, value: Uint8Array): Uint8Array {
    const variable = item(Tag.Sequence, oidItem(oid), value);
    const response = [
      numberItem(readNumber(number) ?? 0),
      numberItem(error),
      numberItem(0),
      item(Tag.Sequence, variable),
    ];
    const whole = item(Kind.Answer, ...response);
    return this.#options.alter?.(whole) ?? whole;
  }

  get #model() {
    const model = MODELS[this.#options.model ?? 0];
    if (model === undefined) throw new Error("no such model");
    return model;
  }

  /** Sorted by OID. */
  #variables(): Readonly<Record<string, Uint8Array>> {
    const { state, names, watts } = this.#model;
    const powers = OUTLETS.map((name) => this.outlets.reportedPower(name) ?? "on");
    const rows = powers.map((power, at) => [`${state.column}.${at + 1}`, numberItem(state[power])] as const);
    const nameRows = powers.map(
      (_, at) => [`${names}.${at + 1}`, textItem(this.#options.names?.[at] ?? `outlet${at + 1}`)] as const,
    );
    const meterRows = (this.#options.watts ?? []).flatMap((load, at) =>
      watts === undefined ? [] : [[watts(`${at + 1}`), numberItem(load).with(0, Tag.Gauge)] as const],
    );
    return Object.fromEntries(
      [...rows, ...nameRows, ...meterRows].sort(([one], [other]) => (isAfter(one, other) ? 1 : -1)),
    );
  }

  #set(oid: string, value: number | undefined): boolean {
    for (const want of ["on", "off"] as const) {
      const { column, value: wanted } = this.#model[want];
      const outlet = oid.slice(column.length + 1);
      if (!oid.startsWith(`${column}.`) || value !== wanted || this.outlets.actualPower(outlet) === undefined) continue;
      return this.outlets.switch(outlet, want);
    }
    return false;
  }
}

function isAfter(one: string, other: string): boolean {
  const left = one.split(".").map(Number);
  const right = other.split(".").map(Number);
  for (const [at, value] of left.entries()) {
    const against = right[at];
    if (against === undefined || value > against) return true;
    if (value < against) return false;
  }
  return false;
}
