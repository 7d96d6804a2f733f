// Keeps the shared state (state.ts) current from the server's feed, a stream of server-sent events. It marks the state
// as stale whenever the feed may have stopped or fallen behind.

import { batch, signal } from "@preact/signals";
import type { DemoNodeState, FeedMessage, NodeLink } from "../../web/contract.ts";
import { request } from "./http.ts";
import { applyPatch } from "./patch.ts";
import { freshness, liveEvents, snapshot } from "./state.ts";
import { type Outage, TICK_MS, Watchdog } from "./watchdog.ts";

const KEPT_EVENTS = 1_000;
const RECONNECT_MS = 1_000;

const NO_SERVER = "No connection to the console's server";
const OUTAGES: Readonly<Record<Outage | "closed" | "hidden", { title: string; reason: string }>> = {
  closed: { title: NO_SERVER, reason: "Reconnecting." },
  silent: { title: NO_SERVER, reason: "It has stopped responding. Reconnecting." },
  behind: { title: "This page has fallen behind", reason: "The computer slept, or the network is slow. Reconnecting." },
  hidden: { title: "Updates are paused", reason: "This tab is in the background." },
};

/** When the node last confirmed the snapshot, which is not sent again while it stays the same. */
export const confirmedEpochMs = signal(0);
/** True while the CIB keeps changing. The snapshots do not show that, because the server reads them less often then. */
export const isClusterBusy = signal(false);
/** Empty outside the demo, and while its launcher is unreachable. */
export const demoNodes = signal<readonly DemoNodeState[]>([]);

/** Follows the feed while the tab is visible. Returns a function that stops following it. */
export function followFeed(): () => void {
  const feed = new LiveFeed();
  // A browser opens only six connections to a host, so a hidden tab closes its connection.
  const follow = (): void => (document.hidden ? feed.close("hidden") : feed.resume());
  document.addEventListener("visibilitychange", follow);
  follow();
  return () => {
    document.removeEventListener("visibilitychange", follow);
    feed.close("closed");
  };
}

class LiveFeed {
  #source: EventSource | undefined;
  #tickTimer: ReturnType<typeof setInterval> | undefined;
  #retryTimer: ReturnType<typeof setTimeout> | undefined;
  #isCheckingSession = false;

  resume(): void {
    freshness.value = { state: "connecting" };
    this.#open();
  }

  close(outage: keyof typeof OUTAGES): void {
    this.#disconnect();
    if (outage !== "hidden") demoNodes.value = [];
    const current = freshness.peek();
    const { title, reason } = OUTAGES[outage];
    if (current.state !== "stale" || current.title !== title) freshness.value = { state: "stale", title, reason };
  }

  #disconnect(): void {
    this.#source?.close();
    clearInterval(this.#tickTimer);
    clearTimeout(this.#retryTimer);
  }

  #open(): void {
    this.#disconnect();
    const watchdog = new Watchdog(Date.now());
    this.#tickTimer = setInterval(() => this.#reconnectAfter(watchdog.tick(Date.now())), TICK_MS);
    this.#source = new EventSource("api/feed");
    this.#source.onmessage = ({ data }) => {
      const message: FeedMessage = JSON.parse(data);
      watchdog.received();
      batch(() => receive(message));
      if (message.type === "ping") this.#reconnectAfter(watchdog.ping(message.sentEpochMs, Date.now()));
    };
    this.#source.onerror = () => {
      this.close("closed");
      this.#retryTimer = setTimeout(() => this.#open(), RECONNECT_MS);
      void this.#checkSession();
    };
  }

  #reconnectAfter(outage: Outage | undefined): void {
    if (outage === undefined) return;
    this.close(outage);
    this.#open();
  }

  /**
   * An EventSource does not tell why it failed. This request resumes the session on another server, or leads to the
   * login page.
   */
  async #checkSession(): Promise<void> {
    if (this.#isCheckingSession) return;
    this.#isCheckingSession = true;
    await request("session").catch(() => {});
    this.#isCheckingSession = false;
  }
}

function receive(message: FeedMessage): void {
  switch (message.type) {
    case "snapshot":
      snapshot.value = message.snapshot;
      break;
    case "patch":
      snapshot.value = applyPatch(snapshot.peek(), message.patch);
      break;
    case "events":
      liveEvents.value = [...liveEvents.peek(), ...message.events].slice(-KEPT_EVENTS);
      break;
    case "link":
      showLink(message.link);
      break;
    case "demo":
      demoNodes.value = message.nodes;
      break;
    case "ping":
      isClusterBusy.value = message.isBusy;
      if (freshness.peek().state === "live") confirmedEpochMs.value = message.readEpochMs;
      break;
  }
}

function showLink(link: NodeLink): void {
  freshness.value =
    link.state === "connected"
      ? { state: "live", node: link.node }
      : { state: "stale", title: "No connection to the node", reason: link.reason };
}
