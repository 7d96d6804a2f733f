// SNMP version 3: engine discovery, time synchronization, and authenticated and encrypted messages.
// Source: RFC 3412, 6 (message), RFC 3414, 2 to 4 (security parameters, time, discovery).

import type { HostCrypto, UdpClient } from "systole/sdk";
import { type Access, loginFault, timeoutError } from "./access.ts";
import { type Item, item, numberItem, readFirst, readItems, readNumber, Tag, textItem } from "./ber.ts";
import type { Channel } from "./community-channel.ts";
import { emptyRequest, Kind, newRequestId, readResponse, requestBytes, type SnmpResponse } from "./request.ts";
import {
  decrypt,
  type Engine,
  emptyHmac,
  encrypt,
  hmacOf,
  isAuthentic,
  type Keys,
  keysOf,
  type User,
} from "./security.ts";

const VERSION = 3;
const USER_BASED = 3;
const MAX_MESSAGE_BYTES = 65_507;
const Flag = { Authenticated: 1, Encrypted: 2, MayReport: 4 } as const;
/** Prefix of the error counters, followed by NUMBER.0. */
const USM_STATS = "1.3.6.1.6.3.15.1.1.";
const NOT_IN_TIME = 2;
/** A device's time may jump once, at its start. */
const TRIES = 3;

/** `data` may still be encrypted. */
interface Message {
  readonly engine: Engine;
  readonly isAuthenticated: boolean;
  readonly salt: Uint8Array;
  readonly data: Item;
}

interface Envelope {
  readonly number: number;
  readonly user: string;
  readonly engine: Engine;
  readonly keys: Keys | undefined;
}

function messageBytes(
  { number, user, engine, keys }: Envelope,
  data: Uint8Array,
  salt: Uint8Array = new Uint8Array(),
): Uint8Array {
  const flags =
    Flag.MayReport | (keys === undefined ? 0 : Flag.Authenticated) | (salt.length === 0 ? 0 : Flag.Encrypted);
  const head = item(
    Tag.Sequence,
    ...[numberItem(number), numberItem(MAX_MESSAGE_BYTES), textItem(Uint8Array.of(flags)), numberItem(USER_BASED)],
  );
  const withCode = (code: Uint8Array): Uint8Array => {
    const who = [textItem(engine.id), numberItem(engine.boots), numberItem(engine.time), textItem(user)];
    const security = textItem(item(Tag.Sequence, ...who, textItem(code), textItem(salt)));
    return item(Tag.Sequence, numberItem(VERSION), head, security, data);
  };
  const plain = withCode(emptyHmac(keys));
  return keys === undefined ? plain : withCode(hmacOf(keys, plain));
}

/** Decodes the response to this message. Undefined if it claims authentication and fails it. */
function readMessage(bytes: Uint8Array, { number, keys }: Envelope): Message | undefined {
  const [version, head, security, data] = readItems(readFirst(bytes)?.content ?? bytes) ?? [];
  const [responseId, , flags, model] = readItems(head?.content ?? bytes) ?? [];
  const isOurs =
    readNumber(version) === VERSION && readNumber(responseId) === number && readNumber(model) === USER_BASED;
  const [id, first, second, , code, salt] = readItems(readFirst(security?.content ?? bytes)?.content ?? bytes) ?? [];
  const boots = readNumber(first);
  const time = readNumber(second);
  if (!isOurs || data === undefined || id === undefined || boots === undefined || time === undefined) return undefined;
  const claimsAuthentication = ((flags?.content[0] ?? 0) & Flag.Authenticated) !== 0;
  if (claimsAuthentication && (keys === undefined || code === undefined || !isAuthentic(keys, bytes, code.content)))
    return undefined;
  const engine = { id: id.content.slice(), boots, time };
  return { engine, isAuthenticated: claimsAuthentication, salt: salt?.content ?? new Uint8Array(), data };
}

/** Builds the scoped PDU. */
function scoped({ id }: Engine, request: Uint8Array): Uint8Array {
  return item(Tag.Sequence, textItem(id), textItem(""), request);
}

function readScoped({ tag, content }: Item): SnmpResponse | undefined {
  const [, , request] = tag === Tag.Sequence ? (readItems(content) ?? []) : [];
  return request && readResponse(request);
}

/** The usmStats counter in a report; 0 for any other variable. */
function counterOf({ variable }: SnmpResponse): number {
  const oid = variable?.oid ?? "";
  return oid.startsWith(USM_STATS) ? Number(oid.slice(USM_STATS.length).split(".")[0]) : 0;
}

export function usmChannel(peer: UdpClient, crypto: HostCrypto, access: Access, user: User): Channel {
  /** With keys, only a report may be unauthenticated: it carries an error, never a power state. */
  const exchange = async (envelope: Envelope, data: Uint8Array, salt?: Uint8Array): Promise<Message> => {
    const bytes = messageBytes(envelope, data, salt);
    const message = await peer.request({
      encode: () => bytes,
      decode(response) {
        const found = readMessage(response, envelope);
        const isTrusted =
          found?.isAuthenticated ||
          envelope.keys === undefined ||
          readScoped(found?.data ?? EMPTY)?.kind === Kind.Report;
        return isTrusted ? found : undefined;
      },
      timeoutMs: access.timeoutMs,
    });
    if (message === undefined) throw timeoutError(access);
    return message;
  };

  const discover = async (): Promise<Engine> => {
    const number = newRequestId();
    const anonymous = { number, user: "", engine: { id: new Uint8Array(), boots: 0, time: 0 }, keys: undefined };
    const { engine } = await exchange(anonymous, scoped(anonymous.engine, emptyRequest(number)));
    if (engine.id.length === 0) throw timeoutError(access);
    return engine;
  };

  // Decrypts a message, if it is encrypted.
  const decryptResponse = async (
    { data, salt, engine }: Message,
    keys: Keys | undefined,
  ): Promise<SnmpResponse | undefined> => {
    if (data.tag === Tag.Sequence) return readScoped(data);
    const bytes = keys && (await decrypt(crypto, keys, engine, { salt, bytes: data.content }));
    return readScoped((bytes && readFirst(bytes)) ?? EMPTY);
  };

  let engine: Engine | undefined;
  let keys: Keys | undefined;
  return {
    async request(query) {
      if (engine === undefined) {
        engine = await discover();
        keys = keysOf(user, engine);
      }

      for (let attempt = 1; attempt <= TRIES; attempt += 1) {
        const number = newRequestId();
        const request = scoped(engine, requestBytes(query, number));
        const encrypted = keys?.privacy && (await encrypt(crypto, keys, engine, request));
        const data = encrypted === undefined ? request : textItem(encrypted.bytes);
        const message = await exchange({ number, user: user.name, engine, keys }, data, encrypted?.salt);

        const response = await decryptResponse(message, keys);
        if (response?.kind === Kind.Answer && response.number === number) return response;
        if (response?.kind !== Kind.Report) continue;
        // A report is an error. If only the time was wrong, take the device's from the report, and try again.
        if (counterOf(response) !== NOT_IN_TIME || attempt === TRIES) throw loginFault(access, counterOf(response));
        engine = { ...engine, boots: message.engine.boots, time: message.engine.time };
      }
      throw timeoutError(access);
    },
  };
}

const EMPTY: Item = { tag: Tag.Null, content: new Uint8Array() };
