// The node's table of the open streams of a plugin's process (the guest), by handles that the guest chooses. Each call
// has its own table, so calls cannot share a handle.

import { AgentError } from "../../../sdk/errors.ts";
import type { ByteReader, ByteWriter, Connection, Listener, Subprocess } from "../../../sdk/mod.ts";
import { memoize } from "../../kernel/objects.ts";
import { whenAborted } from "../../os/deadline.ts";

/**
 * Handles per call. It exceeds the sum of an instance's limits, because a finished stream counts until it is closed.
 */
const MAXIMUM_HANDLES = 512;
/** Concurrent uploads per call. Each can hold a whole file in memory. */
const MAXIMUM_UPLOADS = 16;

export interface Handle {
  output?: ByteReader;
  readonly errors?: ByteReader;
  readonly input?: ByteWriter;
  readonly connection?: Connection;
  readonly listener?: Listener;
  readonly subprocess?: Subprocess;
  /** The pieces of a file that is too long for one message. */
  readonly upload?: Uint8Array[];
  readonly close?: () => Promise<void>;
}

export class Handles {
  readonly #open = new Map<number, Handle>();

  /** The table of a call. Its handles are closed when the call ends. */
  static readonly of = memoize((call: AbortSignal): Handles => {
    const table = new Handles();
    whenAborted(call, () => {
      for (const id of table.#open.keys()) void table.close(id);
    });
    return table;
  });

  /** Registers a handle. Throws AgentError if the id is in use, or the call has too many handles. */
  add(id: number, handle: Handle): void {
    const tooMany = (what: string): AgentError =>
      new AgentError("generic", `This call has ${what}.`, { systemCode: "EMFILE" });
    if (this.#open.has(id)) throw new AgentError("generic", `The handle ${id} is in use.`);
    if (this.#open.size >= MAXIMUM_HANDLES)
      throw tooMany(`${MAXIMUM_HANDLES} streams open. Close those that it no longer needs`);
    if (
      handle.upload !== undefined &&
      [...this.#open.values()].filter(({ upload }) => upload).length >= MAXIMUM_UPLOADS
    )
      throw tooMany(`${MAXIMUM_UPLOADS} large writes in progress. Await each write`);
    this.#open.set(id, handle);
  }

  /** Opens a stream and registers its handle. The id is reserved first, so that nothing is opened beyond the limit. */
  async open<Opened>(
    id: number,
    open: () => Promise<Opened>,
    asHandle: (opened: NonNullable<Opened>) => Handle,
  ): Promise<Opened> {
    const reserved: Handle = {};
    this.add(id, reserved);
    let handle: Handle | undefined;
    try {
      const opened = await open();
      handle = opened === undefined || opened === null ? undefined : asHandle(opened);
      return opened;
    } finally {
      // If the reservation is gone, the handle was closed while the stream was being opened.
      if (this.#open.get(id) !== reserved) void handle?.close?.();
      else if (handle === undefined) this.#open.delete(id);
      else this.#open.set(id, handle);
    }
  }

  /** Returns a part of a handle. Throws AgentError if the handle is closed, or lacks that part. */
  get<Part extends keyof Handle>(id: number, part: Part): NonNullable<Handle[Part]> {
    const found = this.#open.get(id)?.[part];
    if (found === undefined) throw new AgentError("generic", "This stream is closed (EPIPE).", { systemCode: "EPIPE" });
    return found;
  }

  async close(id: number): Promise<void> {
    const handle = this.#open.get(id);
    this.#open.delete(id);
    await handle?.close?.();
  }
}
