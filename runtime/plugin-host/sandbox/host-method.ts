// Defines a host method with validated arguments, and the schemas that several methods share. A host method is the
// node's side of a function of `ctx`, which a plugin's process (the guest) requests. host-calls.ts lists them.

import type { Static, TObject } from "typebox";
import * as Type from "typebox";
import { Compile, type Validator } from "typebox/compile";
import { AgentError } from "../../../sdk/errors.ts";
import type { UdpSocket } from "../../../sdk/mod.ts";
import { isRecord } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { closed } from "../../model/values/schema.ts";
import type { HostContext } from "../capabilities/context.ts";

/** A call's UDP sockets, by the guest's numbers. */
export interface GuestSockets {
  open(socket: UdpSocket): number;
  close(socket: number): Promise<void>;
  /** Forwards a datagram to the guest. It may be dropped. */
  received(socket: number, bytes: Uint8Array, address: string, port: number): void;
}

/** How a request and its result appear in the call trace, where that differs from their form on the wire. */
export interface Trace {
  readonly args?: (args: readonly unknown[]) => readonly unknown[];
  readonly result?: (result: unknown) => unknown;
}

export interface HostMethod {
  readonly name: string;
  /** Resolves to the result in wire format. */
  readonly answer: (context: HostContext, args: readonly unknown[], sockets: GuestSockets) => Promise<unknown>;
  readonly trace: Trace | "hidden";
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}

export function fromBase64(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64"));
}

function invalidCall(text: string): AgentError {
  return new AgentError("generic", text, { systemCode: "EINVAL" });
}

/** Defines a host method. The properties of `schema` name its positional arguments, in order. */
export function method<Schema extends TObject>(
  name: string,
  schema: Schema,
  perform: (context: HostContext, args: Static<Schema>, sockets: GuestSockets) => Promise<unknown>,
  trace: Trace | "hidden" = {},
): HostMethod {
  // The validator is compiled at the first call. Compiling all methods would take a tenth of a node's start time.
  let check: Validator<Record<never, never>, Schema> | undefined;
  const names = Object.keys(schema.properties);
  const warned = new Set<string>();
  const response: HostMethod["answer"] = async (context, args, sockets) => {
    // Surplus arguments are reported only if they are objects, which look like options. Others are harmless:
    // `paths.map(ctx.fs.remove)` passes an index and a list.
    const surplus = args.slice(names.length).flatMap((one) => (isRecord(one) ? Object.keys(one) : []));
    if (surplus.length > 0) {
      const text = `ctx.${name} takes no options, but got ${oneLine(surplus.join(", "), 200)}.`;
      if (context.isStrict === true) throw invalidCall(text);
      if (!warned.has(context.resource)) context.log.warn(`${text} They are ignored.`);
      warned.add(context.resource);
    }

    const given: Record<string, unknown> = {};
    for (const [index, argument] of args.slice(0, names.length).entries()) {
      // JSON turns undefined into null in arrays.
      if (argument !== null) given[names[index] ?? ""] = argument;
    }

    check ??= Compile(schema);
    if (check.Check(given)) return await perform(context, given, sockets);
    const errors = check.Errors(given);
    const error = errors.find(({ keyword }) => keyword === "additionalProperties") ?? errors[0];
    const where = error?.instancePath.slice(1).replaceAll("/", ".") || "its arguments";
    const problem =
      error?.keyword === "additionalProperties"
        ? `has the unknown member ${oneLine(error.params.additionalProperties.join(", "), 200)}`
        : (error?.message ?? "do not fit");
    throw invalidCall(`ctx.${name}: ${where} ${problem}.`);
  };
  return { name, answer: response, trace };
}

export const env = Type.Optional(Type.Record(Type.String(), Type.String()));

const text = Type.Optional(Type.String());
const flag = Type.Optional(Type.Boolean());
const tlsVersion = Type.Optional(Type.Enum(["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"]));
const algorithms = Type.Optional(Type.String({ minLength: 1, maxLength: 8_192 }));
export const tlsOptions = closed({
  ca: text,
  pinSha256: text,
  serverName: text,
  cert: text,
  key: text,
  passphrase: text,
  verify: flag,
  verifyName: flag,
  minVersion: tlsVersion,
  maxVersion: tlsVersion,
  ciphers: algorithms,
  ecdhCurve: algorithms,
  sigalgs: algorithms,
  minDHSize: Type.Optional(Type.Integer({ minimum: 1, maximum: 65_536 })),
  unsafeRenegotiation: flag,
  legacy: flag,
  alpn: Type.Optional(Type.Array(Type.String({ minLength: 1, maxLength: 255 }), { maxItems: 16 })),
});
