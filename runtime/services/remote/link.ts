// The link from a member to the daemon of a remote node that it owns. It dials (connects), attaches (claims the
// ownership), and dials again whenever the link breaks or falls silent.

import type { DaemonMessage, LinkEffect, LinkId, LinkInput, OwnerMessage, RemoteEndpoint } from "./contract.ts";

/** Short, because a service may be waiting, and a refused dial costs little. */
const REDIAL_MS = 250;
/** A TLS handshake on a busy machine may take this long. */
const MIN_DIAL_TIMEOUT_MS = 2000;
/** Under a long detection time, a lost packet of the handshake must not use most of it. */
const MAX_DIAL_TIMEOUT_MS = 10_000;
const PINGS_PER_TIMEOUT = 5;
const MIN_PING_INTERVAL_MS = 50;
/** Silence counts from the first missing ping, so a loss is noticed up to this much later. */
export const MAX_PING_INTERVAL_MS = 500;

export interface LinkDeps {
  readonly owner: string;
  endpoint(): RemoteEndpoint;
  /** Returns the id of a new link, whose inputs come to this object. */
  register(): LinkId;
  emit(effect: LinkEffect): void;
}

export class Link {
  /** Why the last attempt has failed. */
  problem = "no answer";
  readonly #epoch: number;
  readonly #deps: LinkDeps;
  #timeoutMs: number;
  #id: LinkId | undefined;
  #isAttached = false;
  /** The link whose attach has yet to be answered. */
  #attachingId: LinkId | undefined;
  #heardMs: number;
  /** The time of the next dial, or of giving up the present one. Undefined once closed. */
  #dialAtMs: number | undefined;

  constructor(epoch: number, timeoutMs: number, deps: LinkDeps, nowMs: number) {
    this.#epoch = epoch;
    this.#timeoutMs = timeoutMs;
    this.#deps = deps;
    this.#heardMs = nowMs;
    this.#dialAtMs = nowMs;
  }

  get heardMs(): number {
    return this.#heardMs;
  }

  /** When the next ping is due. */
  get expectedMs(): number {
    return this.#heardMs + this.#pingIntervalMs;
  }

  get isAttached(): boolean {
    return this.#isAttached;
  }

  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /**
   * When to dial next. A silent link is replaced after half of the timeout, because a firewall may have dropped the
   * state of just this connection.
   */
  get deadlineMs(): number | undefined {
    return this.#isAttached ? this.#heardMs + this.#timeoutMs / 2 : this.#dialAtMs;
  }

  setTimeoutMs(timeoutMs: number, nowMs: number): void {
    if (timeoutMs === this.#timeoutMs) return;

    // Count the silence from now, because the daemon does not know the new ping interval yet.
    if (this.#isAttached) this.#heardMs = nowMs;
    this.#timeoutMs = timeoutMs;
    this.send({ type: "pong", pingIntervalMs: this.#pingIntervalMs });
  }

  wake(nowMs: number): void {
    if ((this.deadlineMs ?? Number.POSITIVE_INFINITY) <= nowMs) this.#dial(nowMs);
  }

  /**
   * Dials at once, because TCP may take seconds to notice that a path works again. A link that is attaching, or that is
   * newer than `after`, stays.
   */
  hurry(nowMs: number, after: LinkId = Number.POSITIVE_INFINITY): void {
    const isPromising = this.#id !== undefined && (this.#id === this.#attachingId || this.#id > after);
    if (this.#dialAtMs !== undefined && !isPromising) this.#dial(nowMs);
  }

  /** Dials again after `close`. */
  reopen(nowMs: number): void {
    this.#dialAtMs ??= nowMs;
  }

  #dial(nowMs: number): void {
    if (this.#id !== undefined) this.problem = "no answer";
    this.close();
    this.#id = this.#deps.register();
    this.#dialAtMs = nowMs + Math.min(Math.max(this.#timeoutMs / 2, MIN_DIAL_TIMEOUT_MS), MAX_DIAL_TIMEOUT_MS);
    this.#deps.emit({ type: "link-dial", link: this.#id, endpoint: this.#deps.endpoint() });
  }

  /** Returns a message that the session has to handle. */
  receive(input: LinkInput, nowMs: number): DaemonMessage | undefined {
    const { link } = input;
    if (link !== this.#id) return undefined;

    if (input.type === "link-opened") {
      this.#attachingId = link;
      const { owner } = this.#deps;
      const message = { type: "attach", epoch: this.#epoch, owner, pingIntervalMs: this.#pingIntervalMs } as const;
      this.#deps.emit({ type: "link-send", link, message });
      return undefined;
    }
    if (input.type === "link-closed") {
      this.problem = input.reason;
      this.#id = undefined;
      this.#isAttached = false;
      this.#dialAtMs = nowMs + REDIAL_MS;
      return undefined;
    }

    const { message } = input;
    if (message.type === "superseded") return message;
    // Ignore a second `attached`, and any other message before the first.
    if ((message.type === "attached") === this.#isAttached) return undefined;

    this.#heardMs = nowMs;
    if (message.type === "ping") this.send({ type: "pong", pingIntervalMs: this.#pingIntervalMs });
    return message;
  }

  /** The session accepts the daemon that has answered. */
  accept(): void {
    if (this.#id === undefined) return;

    this.#isAttached = true;
    this.#attachingId = undefined;
    this.#deps.emit({ type: "link-attached", link: this.#id, node: this.#deps.endpoint().node });
  }

  /** Returns false if there is no link to send it over. */
  send(message: OwnerMessage): boolean {
    if (this.#id === undefined || !this.#isAttached) return false;

    this.#deps.emit({ type: "link-send", link: this.#id, message });
    return true;
  }

  close(): void {
    if (this.#id !== undefined) this.#deps.emit({ type: "link-close", link: this.#id });
    this.#id = undefined;
    this.#isAttached = false;
    this.#dialAtMs = undefined;
  }

  get #pingIntervalMs(): number {
    const intervalMs = Math.round(this.#timeoutMs / PINGS_PER_TIMEOUT);
    return Math.min(Math.max(intervalMs, MIN_PING_INTERVAL_MS), MAX_PING_INTERVAL_MS);
  }
}
