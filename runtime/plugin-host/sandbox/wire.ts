// The protocol between the node (the host) and a plugin's process (the guest): JSON-RPC 2.0, one message per line, on
// the guest's standard input and output. The guest sends `ready`, gets one plugin (`load`), then performs calls. During
// a call it sends a request, tagged with the call's id, for each side effect.
//
// Both sides import this file, so it imports only types.

import type { Placement } from "../../../sdk/mod.ts";

/** Identifies a guest in its first line. */
export const MAGIC = "systole-plugin-guest";

export const PROTOCOL_VERSION = 1;

/** A longer line from the guest gets it killed. The host's lines are not limited. */
export const LINE_LIMIT_BYTES = 1024 * 1024;

/** A guest writes to a stream in pieces of this size. */
export const PIECE_BYTES = 64 * 1024;

/** JSON-RPC's code for an application error. */
export const APPLICATION_ERROR = -32_000;

/** A module's default export as plain data. Untrusted until `checkManifest` has passed. */
export interface Summary {
  /** Whether the export is an object with a `kind` at all. */
  readonly branded: boolean;
  readonly kind?: unknown;
  readonly api?: unknown;
  /** The specification without its functions; missing when kind or API version are not the host's. */
  readonly spec?: unknown;
  /** Paths of the functions in the specification: `monitor`, `promotion.promote`. */
  readonly functions?: readonly string[];
  /** A message for each unknown member of the specification. */
  readonly warnings?: readonly string[];
}

export interface LoadRequest {
  /** The plugin's name in messages: `agents/dummy`. */
  readonly name: string;
  readonly source: string;
  /** Comments to append for a debugger. */
  readonly debugComments?: string;
  /** Kinds and API versions that the host supports. The guest reads no other specification. */
  readonly kinds: readonly string[];
  readonly apis: readonly number[];
  /** As in the guest's program. */
  readonly lineLimitBytes?: number;
}

export interface LoadResponse {
  /** SHA-512 of the source that the guest received, in hex. */
  readonly digest: string;
  readonly summary: Summary;
}

export interface CallRequest {
  /** The path of the function in the specification, such as `promotion.promote`. */
  readonly member: string;
  /** The function's arguments without the context, which is inserted at the index `contextAt`. */
  readonly arguments: readonly unknown[];
  readonly contextAt: number;
  readonly params: Readonly<Record<string, unknown>>;
  readonly node: string;
  readonly resource: string;
  readonly placement?: Placement | undefined;
  /** The time until the call's deadline. Absent if the call has none. */
  readonly remainingMs?: number | undefined;
  /**
   * The guest sends `begun` right before it runs the function, so that the host knows which calls are safe to retry.
   */
  readonly announce?: boolean;
}

/** An error on the wire. `data.code` is the code of an AgentError, or of a PluginError for a failed load. */
export interface WireError {
  readonly code: number;
  readonly message: string;
  /** `systemCode` and `denied`: as in AgentError; only the host sends them. */
  readonly data?: { readonly code: string; readonly systemCode?: string; readonly denied?: true };
}

export interface HostResponse {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: WireError;
}

export type HostRequest = { method: "load"; params: LoadRequest } | { method: "call"; params: CallRequest };

export type HostMessage =
  | HostResponse
  | (HostRequest & { id: number })
  | { method: "cancel"; params: { call: number; reason: string } }
  /** Postpones the deadlines of the calls in progress. */
  | { method: "postpone"; params: { byMs: number } }
  | { method: "ping"; params: { serial: number } }
  | { method: "received"; params: { socket: number; bytes: string; address: string; port: number } };
