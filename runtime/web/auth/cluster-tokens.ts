// The server's copy of the cluster's tokens and revocations. It is read again when a request needs it and the node has
// announced a change, so an idle console costs the node no request. While the node is away, the last copy stays in use:
// the page can then say that the node is lost.

import { readWebTokens, type WebTokens } from "../../client/cluster/web-tokens.ts";
import { type Connection, connectApi } from "../../client/connection.ts";
import { errorText, hasCode } from "../../os/errors.ts";

/** Requests wait this long for a node that hangs. */
const READ_TIMEOUT_MS = 2_000;

export class ClusterTokens {
  readonly #socket: string;
  readonly #log: (text: string) => void;
  #connection: Connection | undefined;
  #copy: WebTokens = { tokens: [], revocations: [], hasQuorum: false };
  #isOutdated = true;
  #reading: Promise<void> | undefined;
  #isFailing = false;
  /** The node is too old, or this user has read-only access. Asking again is useless until the node restarts. */
  #isRefused = false;

  constructor(socket: string, log: (text: string) => void) {
    this.#socket = socket;
    this.#log = log;
  }

  /** `hasQuorum` is false, too, if the last read has failed. */
  get copy(): WebTokens {
    return this.#copy;
  }

  /**
   * Reads the copy again if it is outdated. `isForced` reads it in any case, because the node's announcement comes a
   * moment after the change. Never rejects.
   */
  async refresh(isForced: boolean): Promise<void> {
    // A read that is under way may have begun before the change, so wait for it and then read again.
    const isWanted = isForced || this.#isOutdated;
    await this.#reading;
    if (!isWanted || this.#isRefused) return;
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined;
    });
    await this.#reading;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  async #read(): Promise<void> {
    this.#isOutdated = false;
    try {
      this.#copy = await readWebTokens(this.#connection ?? (await this.#connect()), READ_TIMEOUT_MS);
      this.#isFailing = false;
    } catch (error) {
      this.#isRefused = hasCode(error, "not-allowed");
      if (!this.#isRefused) this.close();
      this.#isOutdated = true;
      this.#copy = { ...this.#copy, hasQuorum: false };
      if (!this.#isFailing) this.#log(`The cluster's tokens cannot be read: ${errorText(error)}`);
      this.#isFailing = true;
    }
  }

  async #connect(): Promise<Connection> {
    const connection = await connectApi(this.#socket, { timeoutMs: READ_TIMEOUT_MS });
    const outdate = (): void => {
      this.#isOutdated = true;
    };
    this.#connection = connection;
    void connection.closed.then(() => {
      if (this.#connection !== connection) return;
      this.#connection = undefined;
      this.#isRefused = false;
      outdate();
    });
    // Not awaited: it has no timeout, and the read that follows has one.
    connection.subscribe(0, outdate).catch(() => connection.close());
    return connection;
  }
}
