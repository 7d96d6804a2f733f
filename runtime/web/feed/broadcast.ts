// Turns what the follower reads into the messages for the pages. Each message is serialized once, however many pages
// there are.

import type { StatusEvent } from "../../model/status/schema.ts";
import type { FeedMessage, NodeLink, Snapshot } from "../contract.ts";
import { shownEvent } from "../shown-event.ts";
import { diff } from "./diff.ts";

/** The most events that are queued, because a page keeps no more than that. */
const MAX_EVENTS = 1_000;
/** Views compute ages from the snapshot's time, so that is sent now and then even if nothing else has changed. */
const MAX_SNAPSHOT_AGE_MS = 30_000;

export class Broadcast {
  readonly #send: (message: FeedMessage) => void;
  #link: NodeLink | undefined;
  /** The last snapshot that was sent to the pages. */
  #snapshot: Snapshot | undefined;
  #readEpochMs = 0;
  #isBusy = false;
  #events: StatusEvent[] = [];

  constructor(send: (message: FeedMessage) => void) {
    this.#send = send;
  }

  /** Undefined until the first attempt to read a node has ended. */
  get link(): NodeLink | undefined {
    return this.#link;
  }

  /** The messages that bring a new page up to date. */
  current(): FeedMessage[] {
    const messages = [this.#pingMessage()];
    if (this.#snapshot !== undefined) messages.push({ type: "snapshot", snapshot: this.#snapshot });
    if (this.#link !== undefined) messages.push({ type: "link", link: this.#link });
    return messages;
  }

  ping(): void {
    this.#send(this.#pingMessage());
    this.#isBusy = false;
  }

  /** An event is sent with the next snapshot. */
  changed(event: StatusEvent | undefined): void {
    if (event === undefined) this.#isBusy = true;
    else if (this.#events.push(shownEvent(event)) > MAX_EVENTS) this.#events.shift();
  }

  read(node: string, snapshot: Snapshot): void {
    this.#readEpochMs = snapshot.status.epochMs;
    this.#sendSnapshot(snapshot);
    this.#sendEvents();
    if (this.#link?.state !== "connected" || this.#link.node !== node) this.#sendLink({ state: "connected", node });
  }

  /** The first reason stays: the failed attempts to reconnect say less. */
  lost(reason: string): void {
    this.#sendEvents();
    if (this.#link?.state !== "lost") this.#sendLink({ state: "lost", reason });
  }

  #pingMessage(): FeedMessage {
    return { type: "ping", sentEpochMs: Date.now(), readEpochMs: this.#readEpochMs, isBusy: this.#isBusy };
  }

  #sendSnapshot(snapshot: Snapshot): void {
    const before = this.#snapshot;
    if (before !== undefined && isRepetition(before, snapshot)) return;
    this.#snapshot = snapshot;
    const patch = before && diff(before, snapshot);
    this.#send(patch === undefined ? { type: "snapshot", snapshot } : { type: "patch", patch });
  }

  #sendEvents(): void {
    if (this.#events.length > 0) this.#send({ type: "events", events: this.#events });
    this.#events = [];
  }

  #sendLink(link: NodeLink): void {
    this.#link = link;
    this.#send({ type: "link", link });
  }
}

function isRepetition(before: Snapshot, after: Snapshot): boolean {
  const { epochMs, version } = before.status;
  if (Math.abs(after.status.epochMs - epochMs) >= MAX_SNAPSHOT_AGE_MS) return false;
  // Compare the version first: it differs after most changes, which saves comparing everything.
  if (diff(version, after.status.version) !== undefined) return false;
  return diff(withoutTimes(before), withoutTimes(after)) === undefined;
}

function withoutTimes({ status: { readiness, ...status }, ...snapshot }: Snapshot) {
  return { ...snapshot, status: { ...status, epochMs: 0, readiness: { ...readiness, ageMs: 0 } } };
}
