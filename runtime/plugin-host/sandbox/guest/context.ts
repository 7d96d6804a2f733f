// The `ctx` inside a plugin's process (the guest). Each capability is a request to the node (the host), which checks
// the permissions.

import type { HostCrypto, UdpSocket } from "../../../../sdk/mod.ts";
import type { CallRequest } from "../wire.ts";
import { type BindMethod, fromBase64, numberIn, toBase64 } from "./requests.ts";
import { filesOf, httpOf, programOf, socketsOf } from "./streams.ts";

export interface HostLink {
  request(call: number, method: string, args: readonly unknown[]): Promise<unknown>;
  /** Sends a notification. `soon`: batched with other lines of this turn. */
  notify(method: string, params: Readonly<Record<string, unknown>>, when?: "now" | "soon"): void;
  /** Receives a socket's datagrams until its call ends. */
  listen(call: number, socket: number, receive: Receive): void;
  forget(socket: number): void;
}

export type Receive = (bytes: Uint8Array, address: string, port: number) => void;

function udpOf(callHost: BindMethod, link: HostLink, call: number) {
  return {
    resolve: callHost("udp.resolve"),
    async bind(local: unknown, receive: Receive): Promise<UdpSocket> {
      const response = await callHost("udp.bind")(local);
      const socket = numberIn(response, "socket");
      link.listen(call, socket, receive);
      let closed: Promise<void> | undefined;
      return {
        port: numberIn(response, "port"),
        send(bytes, address, port) {
          if (closed !== undefined) return;
          link.notify("udp.send", { call, socket, bytes: toBase64(bytes), address, port }, "soon");
        },
        close() {
          closed ??= callHost("udp.close")(socket).then(() => link.forget(socket));
          return closed;
        },
      };
    },
  };
}

function cryptoOf(callHost: BindMethod): HostCrypto {
  const perform =
    (method: string): HostCrypto["encrypt"] =>
    async (cipher, key, iv, bytes) =>
      fromBase64(await callHost(method)(cipher, toBase64(key), toBase64(iv), toBase64(bytes)));
  return { encrypt: perform("crypto.encrypt"), decrypt: perform("crypto.decrypt") };
}

/** The maximum of `setTimeout`. */
const LONGEST_SLEEP_MS = 2_147_483_647;

/** Waits, or rejects when the signal fires. It avoids `setTimeout`, for which Deno loads much of its Node.js layer. */
function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const timeout = AbortSignal.timeout(Math.min(Math.max(1, Math.ceil(ms) || 1), LONGEST_SLEEP_MS));
    const onTimeout = (): void => {
      signal.removeEventListener("abort", onAbort);
      resolve();
    };
    const onAbort = (): void => {
      timeout.removeEventListener("abort", onTimeout);
      reject(signal.reason);
    };
    timeout.addEventListener("abort", onTimeout, { once: true });
    signal.addEventListener("abort", onAbort, { once: true });
  });
}

/** The total time by which the host has postponed the deadlines of calls. */
let postponedMs = 0;

export function postponeDeadlines(byMs: number): void {
  postponedMs += byMs;
}

export function guestContext(
  call: number,
  request: CallRequest,
  link: HostLink,
  signal: AbortSignal,
): Readonly<Record<string, unknown>> {
  const callHost: BindMethod =
    (method) =>
    async (...args) => {
      signal.throwIfAborted();
      const response = await link.request(call, method, args);
      signal.throwIfAborted();
      return response ?? undefined;
    };
  const endsMs = performance.now() - postponedMs + (request.remainingMs ?? Number.POSITIVE_INFINITY);
  const at = (level: string) => (text: unknown) =>
    link.notify("log", { call, origin: request.resource, level, text: String(text) });

  return {
    params: Object.freeze({ ...request.params }),
    node: request.node,
    resource: request.resource,
    placement: request.placement,
    signal,
    log: { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") },
    remainingMs: () => Math.max(0, endsMs + postponedMs - performance.now()),
    async sleep(ms: number) {
      signal.throwIfAborted();
      await sleep(ms, signal);
    },
    crypto: cryptoOf(callHost),
    state: { get: callHost("state.get"), set: callHost("state.set"), remove: callHost("state.remove") },
    // Every capability exists here. The host denies undeclared ones, and names the missing manifest line.
    run: callHost("run"),
    spawn: programOf(callHost, "spawn"),
    shell: programOf(callHost, "shell"),
    daemon: {
      start: callHost("daemon.start"),
      check: callHost("daemon.check"),
      adopt: callHost("daemon.adopt"),
      signal: callHost("daemon.signal"),
      stop: callHost("daemon.stop"),
      findCopies: callHost("daemon.findCopies"),
      stopCopy: callHost("daemon.stopCopy"),
      adoptCopy: callHost("daemon.adoptCopy"),
    },
    fetch: callHost("fetch"),
    udp: udpOf(callHost, link, call),
    ...socketsOf(callHost),
    dns: { lookup: callHost("dns.lookup"), resolve: callHost("dns.resolve") },
    http: httpOf(callHost),
    fs: filesOf(callHost),
    network: {
      read: callHost("network.read"),
      find: callHost("network.find"),
      usedByCluster: callHost("network.usedByCluster"),
      add: callHost("network.add"),
      remove: callHost("network.remove"),
      announce: callHost("network.announce"),
      probe: callHost("network.probe"),
      routes: callHost("network.routes"),
      replaceRoutes: callHost("network.replaceRoutes"),
    },
    cluster: { nodes: callHost("cluster.nodes"), instances: callHost("cluster.instances") },
    attributes: {
      get: callHost("attributes.get"),
      set: callHost("attributes.set"),
      remove: callHost("attributes.remove"),
    },
    processes: {
      bootId: callHost("processes.bootId"),
      find: callHost("processes.find"),
      kill: callHost("processes.kill"),
      signal: callHost("processes.signal"),
      inspect: callHost("processes.inspect"),
    },
    record: { get: callHost("record.get"), replace: callHost("record.replace") },
    schedule: {
      intervalMs: callHost("schedule.intervalMs"),
      recheck: callHost("schedule.recheck"),
      progress: callHost("schedule.progress"),
    },
    promotionScore: callHost("promotionScore"),
  };
}
