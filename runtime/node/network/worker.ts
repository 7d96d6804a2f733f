// The network thread: runs the transport, encryption, the codec and the membership machine under their own driver.
// Nothing here waits for the main thread, so a busy main thread delays no heartbeat. The membership machine detects a
// main thread that hangs.

import { parentPort, workerData } from "node:worker_threads";
import type { TransportView } from "../../../sdk/mod.ts";
import { assert } from "../../kernel/assert.ts";
import { Driver } from "../../kernel/driver.ts";
import type { Datagram } from "../../kernel/membership/datagram.ts";
import {
  createMembershipWorker,
  type WorkerEffect,
  type WorkerInput,
  type WorkerMachine,
} from "../../kernel/membership-worker.ts";
import { MIN_MEMBER_LEVEL } from "../../kernel/release.ts";
import type { WatchdogOrder } from "../../kernel/watchdog/types.ts";
import { nowMs } from "../../os/clock.ts";
import { errorText } from "../../os/errors.ts";
import { openFileHelper } from "../../os/files/helper-process.ts";
import { announceAddresses } from "../../os/neighbours.ts";
import { nameThread, yieldCpu } from "../../os/scheduling-priority.ts";
import { realTimers } from "../../os/timers.ts";
import { openTransport } from "../../plugin-host/transports.ts";
import type { RosterDatagram } from "../../protocol/peer/roster-announcement.ts";
import type { Route } from "../../services/roster/contract.ts";
import { Outsiders } from "../config/outsiders.ts";
import { SbdMonitor } from "../fencing/sbd-monitor.ts";
import { type ArmedWatchdog, armWatchdog } from "../fencing/watchdog-device.ts";
import { COPY_MEMORY_MS, Copies } from "./copies.ts";
import { CrashNoticeFile } from "./crash-notice.ts";
import { DatagramCipher, ENCRYPTION_OVERHEAD_BYTES } from "./encryption.ts";
import { DATAGRAM_BYTES, DatagramParts } from "./fragmentation.ts";
import { OlderPeers } from "./older-peers.ts";
import { type DropCause, PeerCounters } from "./peer-counters.ts";
import { HeardRoutes, Routes, type RoutesDeps } from "./routes.ts";
import { SharedKeepalive } from "./shared-keepalive.ts";
import { mainThreadTimes, watchStarvation } from "./starvation.ts";
import { transportFailure } from "./transport-failure.ts";
import { UnknownSenders } from "./unknown-senders.ts";
import type {
  FromNetwork,
  NetworkNode,
  NetworkSettings,
  NetworkStart,
  ToNetwork,
  TransportReport,
} from "./worker-protocol.ts";

/** Encoding overhead of a fragment. */
const FRAGMENT_HEAD_BYTES = 128;

/** Buffers of this size or more are transferred instead of copied. */
const TRANSFER_BYTES = 65_536;

nameThread("pulse");
assert(parentPort !== null, "this module runs in a worker thread");
const port = parentPort;
const start: NetworkStart = workerData;

function post(message: FromNetwork): void {
  const bytes = message.type === "deliver" ? message.bytes : undefined;
  const whole =
    bytes !== undefined && bytes.byteLength >= TRANSFER_BYTES && bytes.byteLength === bytes.buffer.byteLength;
  if (whole && bytes.buffer instanceof ArrayBuffer) port.postMessage(message, [bytes.buffer]);
  else port.postMessage(message);
}

class NetworkThread {
  readonly #routes: Routes;
  #self = start.self;
  readonly #counters: PeerCounters;
  readonly #codec: DatagramParts;
  readonly #cipher: DatagramCipher;
  #peers: readonly NetworkNode[] = [];
  #names: ReadonlyMap<number, string> = new Map();
  #numbers: ReadonlyMap<string, number> = new Map();
  readonly #unknownSenders: UnknownSenders;
  readonly #crashNotice: CrashNoticeFile;
  readonly #machine: WorkerMachine;
  readonly #driver: Driver<WorkerInput, WorkerEffect>;
  /** The removed nodes. The transport still reaches them, but the membership does not know them. */
  #removed: ReadonlySet<number> = new Set();
  /**
   * Whether the routes of received datagrams are reported. That is needed only while a node has several sets of
   * addresses.
   */
  #tracksRoutes = false;
  readonly #heard = new HeardRoutes(start.timing.detectionTimeoutMs, (routes) =>
    post({ type: "roster", report: "routes", routes }),
  );
  readonly #olderPeers: OlderPeers;
  readonly #outsiders = new Outsiders({
    self: start.self.number,
    introduces: start.transport.name === "udp",
    incarnation: start.incarnation,
    isReachable: (number) =>
      this.#counters.isReachable(this.#names.get(number) ?? "", start.timing.detectionTimeoutMs, nowMs()),
    send: (number, datagram) => this.#sendOnAllLinks(number, datagram),
    report: post,
  });
  readonly #copies = new Copies({
    name: start.self.id,
    incarnation: start.incarnation,
    detectionTimeoutMs: start.timing.detectionTimeoutMs,
    nameOf: (number) => this.#names.get(number) ?? `${number}`,
    send: (number, notice) => this.#sendOnAllLinks(number, notice),
    post,
    onSuspected: () => this.#olderPeers.wait(COPY_MEMORY_MS),
  });
  #watchdog: ArmedWatchdog | undefined;
  #sbd: SbdMonitor | undefined;
  /**
   * Makes the calls on the SBD disk. This thread has its own helper, so that the watchdog lease does not wait for the
   * main thread. The helper starts with the first call.
   */
  readonly #fileHelper = openFileHelper((text) => post({ type: "note", code: "file-helper", text }), { unref: true });
  /** The timeout that was requested when the watchdog was armed. */
  #wantedMs = 0;
  /** No resource runs here, according to the main thread's last message. */
  #isIdle = true;
  readonly #keepalive = new SharedKeepalive(start.keepalive);
  #endStarvationWatch: (() => void) | undefined;

  constructor(routes: Routes) {
    const { cluster, self, peers, incarnation, featureLevel, chain, timing } = start;
    const numbers = peers.map((peer) => peer.number);
    this.#routes = routes;
    this.#counters = new PeerCounters(cluster, peers);
    this.#cipher = new DatagramCipher({
      ...start,
      self: self.number,
      peers: numbers,
      generation: self.generation,
      holdsBack: (sender) => this.#copies.holdsBack(sender, nowMs()),
    });
    this.#unknownSenders = new UnknownSenders(this.#cipher);
    this.#crashNotice = new CrashNoticeFile(this.#cipher, (text) =>
      post({ type: "log", line: { level: "warn", text } }),
    );
    this.#setNodes(self, peers);

    const datagramBytes = Math.min(routes.provides.maxBytes, DATAGRAM_BYTES);
    this.#codec = new DatagramParts(datagramBytes);
    this.#machine = createMembershipWorker({
      ...timing,
      self: self.number,
      incarnation,
      featureLevel,
      peers: numbers,
      nameOf: (number) => this.#names.get(number),
      links: routes.links,
      fragmentBytes: datagramBytes - ENCRYPTION_OVERHEAD_BYTES - FRAGMENT_HEAD_BYTES,
      chain,
      votes: start.votes,
      backendViews: routes.provides.views,
    });
    this.#driver = new Driver({
      machine: { step: (input, atMs) => this.#step(input, atMs), deadlineMs: () => this.#machine.deadlineMs() },
      perform: (effect, atMs) => this.#perform(effect, atMs),
      onBug: reportBug,
      timers: realTimers,
      longestExcuseMs: timing.heartbeatIntervalMs,
    });
    this.#olderPeers = new OlderPeers({ timing, hasPeers: peers.length > 0, timers: realTimers, post });
  }

  start(): void {
    post({ type: "ready", takesPeers: !this.#routes.provides.views });
    this.#driver.wake();
    this.#watchMainThread();
  }

  /** Each step takes the last keepalive first, so none decides by an outdated one. */
  #step(input: WorkerInput, atMs: number): WorkerEffect[] {
    const agoMs = this.#keepalive.take(atMs);
    if (agoMs === undefined) return this.#machine.step(input, atMs);
    this.#watchMainThread(agoMs);
    return this.#machine.step({ type: "alive", agoMs }, atMs).concat(this.#machine.step(input, atMs));
  }

  #watchMainThread(agoMs = 0): void {
    yieldCpu();
    this.#endStarvationWatch?.();
    const { mainSilenceMs } = start.timing;
    const onStarved = (waitedMs: number) => this.#driver.input({ type: "starved", waitedMs });
    const deps = { mainSilenceMs, timers: realTimers, readTimes: mainThreadTimes, onStarved };
    this.#endStarvationWatch = watchStarvation(deps, agoMs);
  }

  #setNodes(self: NetworkNode, peers: readonly NetworkNode[]): void {
    this.#self = self;
    this.#peers = peers;
    this.#names = new Map(peers.map((peer) => [peer.number, peer.id]));
    this.#numbers = new Map(peers.map((peer) => [peer.id, peer.number]));
    this.#cipher.setGenerations(new Map(peers.map(({ number, generation = 0 }) => [number, generation])));
    this.#tracksRoutes = [self, ...peers].some(({ others }) => others !== undefined);
    if (!this.#tracksRoutes) this.#heard.clear();
  }

  async #applySettings({ self, peers, removed = [], ...keys }: NetworkSettings): Promise<void> {
    this.#cipher.setKeys(keys);
    const all = [...peers, ...removed].sort((a, b) => a.number - b.number);
    if (addressesOf([self, ...all]) !== addressesOf([this.#self, ...this.#peers])) await this.#routes.change(self, all);
    this.#setNodes(self, all);
    this.#removed = new Set(removed.map((peer) => peer.number));
    this.#counters.setPeers(peers);
    this.#crashNotice.renew(all);
    this.#cipher.setPeers(all.map((peer) => peer.number));
    this.#driver.input({ type: "peers", peers: peers.map((peer) => peer.number) });
  }

  receive(route: Route, link: number, encrypted: Uint8Array): void {
    const atMs = nowMs();
    const sender = route.node;
    const from = this.#names.get(sender) ?? "";
    const decrypted = this.#cipher.decrypt(encrypted, sender);
    if (decrypted === "held-back") return;

    // A removed node or a replaced machine never reaches the membership. Its announcements are still read, as are those
    // of unknown senders.
    const isShutOut = this.#removed.has(sender) || (typeof decrypted !== "string" && decrypted.isReplaced);
    if (isShutOut || decrypted === "unknown-node" || decrypted === "misnumbered") this.receiveUnknown(encrypted);
    if (isShutOut) {
      if (typeof decrypted !== "string") this.#outsiders.receivedFromRemoved(sender, decrypted.incarnation, atMs);
      else if (decrypted === "wrong-key") this.#outsiders.receivedFromRemoved(sender, 0, atMs);
      return;
    }
    if (typeof decrypted === "string") {
      this.#drop(from, link, decrypted, encrypted, atMs);
      return;
    }
    if (decrypted.featureLevel < MIN_MEMBER_LEVEL) {
      this.#counters.droppedAsTooOld(from);
      this.#olderPeers.heard(from);
      return;
    }

    const decoded = this.#codec.decode(decrypted);
    if (decoded === undefined) return;
    if ("rejection" in decoded) this.#drop(from, link, decoded.rejection.code, encrypted, atMs);
    else if (decoded.value.incarnation !== decrypted.incarnation) this.#drop(from, link, "wrong-life", encrypted, atMs);
    else {
      this.#counters.received(this.#names.get(decrypted.from) ?? from, link, decrypted.incarnation, atMs);
      this.#olderPeers.upgraded(from);
      if (this.#tracksRoutes) this.#heard.add(route, atMs);
      const datagram = decoded.value;
      if (datagram.type === "configured" || datagram.type === "removed") this.#outsiders.receive(decrypted, datagram);
      else if (datagram.type === "copy") this.#copies.receive(decrypted.from, datagram, atMs);
      else {
        this.#copies.received(decrypted.from, datagram, atMs);
        this.#driver.input({ type: "datagram", from: decrypted.from, link, datagram });
      }
    }
  }

  receiveUnknown(encrypted: Uint8Array): void {
    const announced = this.#unknownSenders.read(encrypted, nowMs());
    if (announced !== undefined) this.#outsiders.receive(announced.sender, announced.piece);

    const notice = announced === undefined ? this.#unknownSenders.readCrashNotice(encrypted, nowMs()) : undefined;
    if (notice === undefined) return;
    this.#copies.received(notice.node, notice, nowMs());
    post(notice);
  }

  #send(number: number, link: number, datagram: Datagram | RosterDatagram): void {
    for (const plain of this.#codec.encode(datagram))
      this.#routes.send(number, link, () => this.#cipher.encrypt(number, plain), datagram.type === "removed");
  }

  #sendOnAllLinks(number: number, datagram: RosterDatagram): void {
    for (let link = 0; link < this.#routes.links; link += 1) this.#send(number, link, datagram);
  }

  /** The transport's backend reports a new view. Nodes that are not configured are ignored. */
  receiveView({ members, ...view }: TransportView): void {
    const numbers = members.flatMap((name) => this.#numbers.get(name) ?? []);
    this.#driver.input({ type: "backend-view", view: { ...view, members: numbers } });
  }

  handle(message: ToNetwork): void {
    switch (message.type) {
      case "submit":
        for (const { to, bytes } of message.messages) this.#driver.input({ type: "submit", to, bytes });
        break;
      case "alive":
        this.#watchMainThread();
        this.#driver.input(message);
        break;
      case "chain":
      case "votes":
      case "exclude":
      case "watch":
      case "leave":
      case "confirm":
        this.#driver.input(message);
        break;
      case "refuse-before":
        this.#cipher.refuseBefore(message.node, message.incarnation);
        break;
      case "watchdog":
        this.#configureWatchdog(message);
        break;
      case "notice-file":
        this.#crashNotice.keepAt(message.path, this.#peers);
        break;
      case "report":
        post({ type: "report", id: message.id, report: this.#report() });
        break;
      case "announce":
        this.#outsiders.announce(message);
        break;
      case "notify-removed":
        this.#outsiders.notifyRemoved(message);
        break;
      case "settings":
        this.#applySettings(message.settings).then(
          () => post({ type: "settings" }),
          (error: unknown) => post({ type: "settings", problem: errorText(error) }),
        );
        break;
      case "close":
        void this.#close();
        break;
    }
  }

  #report(): TransportReport {
    const peers = this.#counters.report(nowMs()).peers.map((peer) => {
      const lastDrop = this.#olderPeers.problem(peer.name);
      if (lastDrop !== undefined) return { ...peer, lastDrop, isTooOld: true };
      const copy = this.#copies.problem(peer.number, nowMs());
      if (copy !== undefined) return { ...peer, lastDrop: copy, isCopied: true };
      return { ...peer, lastDrop: peer.lastDrop ?? this.#machine.brokenLinkOf(peer.number) };
    });
    return { peers, downLinks: this.#routes.downLinks() };
  }

  /** Arms the watchdog under `terms`, the rules for feeding it, or disarms it if there are none. */
  #configureWatchdog({ terms, timeoutMs }: WatchdogOrder): void {
    this.#isIdle = terms?.idle !== false;
    if (terms === undefined) {
      this.#disarm();
      return;
    }
    if (timeoutMs !== this.#wantedMs) this.#disarm();
    if (this.#watchdog === undefined) {
      this.#wantedMs = timeoutMs;
      const armed = armWatchdog(start.watchdog, timeoutMs, start.stateDirectory);
      const device = "problem" in armed ? armed : { timeoutMs: armed.timeoutMs };
      post({ type: "watchdog-device", device });
      if ("problem" in armed) return;
      this.#watchdog = armed;
    }
    this.#monitorSbd(terms.disk, terms.isInherited);
    this.#driver.input({ type: "watchdog", terms, timeoutMs: this.#watchdog.timeoutMs });
  }

  #monitorSbd(path: string | undefined, isInherited = false): void {
    if (path === this.#sbd?.path) return;
    this.#sbd?.stop();
    this.#sbd =
      path === undefined
        ? undefined
        : new SbdMonitor({
            path,
            node: start.self.id,
            incarnation: start.incarnation,
            isInherited,
            call: this.#fileHelper,
            onReading: (reading) => this.#driver.input({ type: "slot", ...reading }),
            onProblem: (text) => post({ type: "note", code: "shared-disk", text }),
          });
  }

  #disarm(): void {
    this.#monitorSbd(undefined);
    this.#watchdog?.disarm();
    this.#watchdog = undefined;
  }

  #perform(effect: WorkerEffect, atMs: number): void {
    switch (effect.type) {
      case "feed": {
        const text = this.#watchdog?.feed();
        if (text !== undefined) post({ type: "note", code: "watchdog-unfed", text });
        break;
      }
      case "watchdog":
        // The status of the watchdog lease.
        post({ ...effect, type: "watchdog-word" });
        break;
      case "gone":
        this.#disarm();
        post(effect);
        break;
      case "send": {
        const name = this.#names.get(effect.to);
        if (name === undefined) break;
        if (this.#copies.takeAnnouncement(atMs)) announceAddresses(this.#self.addresses.map(hostOf));
        this.#counters.sent(name);
        this.#send(effect.to, effect.link, effect.datagram);
        break;
      }
      case "late":
        post({ type: "late", addresses: this.#self.addresses.map(hostOf) });
        break;
      case "view": {
        this.#copies.setView(effect.view, atMs);
        const detectedAfterMs: Record<string, number> = {};
        for (const [id, receivedMs] of Object.entries(effect.lastHeardMs))
          detectedAfterMs[id] = Math.max(0, atMs - receivedMs);
        this.#olderPeers.forwardView({ type: "view", view: effect.view, detectedAfterMs });
        break;
      }
      default:
        if (effect.type !== "note" || !this.#olderPeers.explains(effect.code)) post(effect);
    }
  }

  #drop(from: string, link: number, cause: DropCause, encrypted: Uint8Array, atMs: number): void {
    const note = this.#counters.dropped(from, link, cause, encrypted, atMs);
    if (note !== undefined) post({ type: "note", ...note });
  }

  async #close(): Promise<void> {
    this.#driver.stop();
    this.#endStarvationWatch?.();
    this.#olderPeers.close();
    // While resources may run here, the watchdog stays armed, and resets the machine.
    if (this.#isIdle) this.#disarm();
    this.#routes.abort();
    await this.#routes.close();
    port.close();
  }
}

/** Removes the port, and the brackets of an IPv6 address. */
function hostOf(address: string): string {
  return address.replaceAll(/^\[|\]?:\d+$/g, "");
}

function addressesOf(nodes: readonly NetworkNode[]): string {
  return JSON.stringify(
    nodes.map(({ number, id, addresses, others, retired }) => [number, id, addresses, others, retired]),
  );
}

/** This thread has no log, so the main thread reports the bug and exits. */
function reportBug(error: unknown): void {
  post({ type: "bug", text: error instanceof Error ? (error.stack ?? error.message) : String(error) });
}

async function run(): Promise<void> {
  let thread: NetworkThread | undefined;
  /** A view that the transport reported before the thread was ready. */
  let firstView: TransportView | undefined;
  const { name, parameters } = start.transport;
  const open: RoutesDeps["open"] = (self, peers, datagram, signal) =>
    openTransport({
      name,
      parameters,
      self,
      peers,
      sink: {
        datagram,
        unknownSender: (bytes) => thread?.receiveUnknown(bytes),
        view: (view) => {
          if (thread === undefined) firstView = view;
          else thread.receiveView(view);
        },
      },
      plugins: start.plugins,
      trustedPlugins: start.trustedPlugins,
      pluginsBase: start.pluginsBase,
      stateDirectory: start.stateDirectory,
      log: (line) => post({ type: "log", line }),
      signal,
    });

  const deps: RoutesDeps = {
    open,
    receive: (route, link, bytes) => thread?.receive(route, link, bytes),
    warn: (text) => post({ type: "log", line: { level: "warn", text, plugin: `comms/${name}` } }),
  };

  try {
    thread = new NetworkThread(await new Routes(deps, start.self, start.peers).open());
  } catch (error) {
    post({ type: "failed", ...transportFailure(error, name) });
    port.close();
    return;
  }

  const running = thread;
  port.on("message", (message: ToNetwork) => running.handle(message));
  running.start();
  if (firstView !== undefined) running.receiveView(firstView);
}

run().catch((error: unknown) => post({ type: "bug", text: errorText(error) }));
