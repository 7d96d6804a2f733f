// Detects the model of a PDU, and reads, switches and lists its outlets.
//
// A PDU shows its outlets as an SNMP table. A "column" is an OID (models.ts), and an outlet's "index" is the suffix of
// its row: `3`, or `1.3` with the number of the unit.

import { AgentError, connectUdp, type DatagramContext, type HostCrypto, type Power } from "systole/sdk";
import { type Access, refusal } from "./access.ts";
import { readNumber, Tag } from "./ber.ts";
import { type Channel, communityChannel } from "./community-channel.ts";
import { MODELS, type Model } from "./models.ts";
import { Kind, type Variable } from "./request.ts";
import { usmChannel } from "./usm-channel.ts";

const MAX_OUTLETS = 500;
const READABLE = /^[\P{C}]*$/u;

export type Deps = DatagramContext & { readonly crypto: HostCrypto };

interface Outlet {
  readonly number: string;
  readonly name: string;
  readonly index: string;
}

/** The socket is closed with the call. */
export async function connect(ctx: Deps, access: Access): Promise<Outlets> {
  const peer = await connectUdp(ctx, access);
  const { as } = access;
  const channel =
    "name" in as ? usmChannel(peer, ctx.crypto, access, as) : communityChannel(peer, access, as.version, as.community);

  for (const model of MODELS) {
    const first = await nextIn(channel, model.state.column, "");
    if (first !== undefined) return new Outlets(channel, access, model, first);
  }
  const known = MODELS.map(({ mib }) => mib).join(", ");
  throw new AgentError(
    "not-configured",
    `The device at ${access.address} has no outlets that this driver knows, or does not show them to this user. It knows: ${known}.`,
  );
}

class Outlets {
  readonly #channel: Channel;
  readonly #access: Access;
  readonly #model: Model;
  /** Prefix of an outlet's index: empty, or a unit number with a dot. */
  readonly #unit: string;
  /** Most tables count from 1, some from 0. Users count from 1. */
  readonly #first: 0 | 1;

  constructor(channel: Channel, access: Access, model: Model, firstIndex: string) {
    this.#channel = channel;
    this.#access = access;
    this.#model = model;
    this.#unit = firstIndex.replace(/\d+$/, "");
    this.#first = placeOf(firstIndex) === 0 ? 0 : 1;
  }

  async power(outlet: string): Promise<Power> {
    return await this.#read(outlet, await this.#indexOf(outlet));
  }

  /** Undefined or negative if the outlet has no meter. */
  async watts(outlet: string): Promise<number | undefined> {
    const oid = this.#model.watts?.(await this.#indexOf(outlet));
    if (oid === undefined) return undefined;

    const { error, variable } = await this.#channel.request({ kind: Kind.Get, oid });
    if (error !== 0 || variable?.oid !== oid) return undefined;
    const { item } = variable;
    return readNumber(item.tag === Tag.Gauge ? { ...item, tag: Tag.Integer } : item);
  }

  async switch(outlet: string, want: "on" | "off"): Promise<void> {
    const index = await this.#indexOf(outlet);
    const { column, value } = this.#model[want];
    const { error } = await this.#channel.request({ kind: Kind.Set, oid: `${column}.${index}`, value });
    // The read also reports an outlet that does not exist.
    if (error !== 0 && (await this.#read(outlet, index)) !== want) throw refusal(this.#access, error, outlet);
  }

  async #read(outlet: string, index: string): Promise<Power> {
    const { column, on, off } = this.#model.state;
    const oid = `${column}.${index}`;
    const { error, variable } = await this.#channel.request({ kind: Kind.Get, oid });
    if (error !== 0 || variable?.oid !== oid) throw await this.#noSuch(outlet);
    const value = readNumber(variable.item);
    return value === on ? "on" : value === off ? "off" : "unknown";
  }

  /** Accepts a number, a dotted table index or a name. */
  async #indexOf(outlet: string): Promise<string> {
    if (/^\d+(?:\.\d+)+$/.test(outlet)) return outlet;
    if (/^\d{1,4}$/.test(outlet)) return `${this.#unit}${Number(outlet) - 1 + this.#first}`;
    const rows = (await this.list()).filter(({ name }) => name === outlet);
    const [row, ...others] = rows;
    if (row !== undefined && others.length === 0) return row.index;
    if (row === undefined) throw await this.#noSuch(outlet);
    const numbers = rows.map(({ number }) => number).join(",");
    throw new AgentError(
      "not-configured",
      `The power switch at ${this.#access.address} has ${rows.length} outlets with the name "${outlet}". Write their numbers instead: ${numbers}.`,
    );
  }

  async list(): Promise<Outlet[]> {
    const rows: Outlet[] = [];
    let index = "";
    while (rows.length < MAX_OUTLETS) {
      const next = await nextIn(this.#channel, this.#model.state.column, index);
      if (next === undefined || next === index) break;
      index = next;
      const name = await this.#channel.request({ kind: Kind.Get, oid: `${this.#model.names}.${index}` });
      rows.push({ index, number: this.#numberOf(index), name: textOf(name.variable) });
    }
    return rows;
  }

  #numberOf(index: string): string {
    const isHere = index.startsWith(this.#unit) && /^\d+$/.test(index.slice(this.#unit.length));
    return isHere ? `${placeOf(index) + 1 - this.#first}` : index;
  }

  async #noSuch(outlet: string): Promise<AgentError> {
    const known = (await this.list()).map(({ number, name }) => (name === "" ? number : `${number} (${name})`));
    return new AgentError(
      "not-configured",
      `The power switch at ${this.#access.address} has no outlet "${outlet}". It has: ${known.join(", ") || "none"}.`,
    );
  }
}

/** The last number of an index, which is the outlet's within its unit. */
function placeOf(index: string): number {
  return Number(/\d+$/.exec(index)?.[0] ?? 0);
}

/** The next index in a column; undefined at its end. */
async function nextIn(channel: Channel, column: string, index: string): Promise<string | undefined> {
  const oid = index === "" ? column : `${column}.${index}`;
  const { error, variable } = await channel.request({ kind: Kind.Next, oid });
  if (error !== 0 || variable === undefined || !variable.oid.startsWith(`${column}.`)) return undefined;
  return variable.oid.slice(column.length + 1);
}

/** Empty unless the value is printable text. */
function textOf(variable: Variable | undefined): string {
  const text = variable?.item.tag === Tag.Text ? new TextDecoder().decode(variable.item.content) : "";
  return READABLE.test(text) ? text : "";
}
