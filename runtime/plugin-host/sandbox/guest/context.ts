// The guest's side of `ctx`. Each capability is a request to the host, which checks the permissions.

import type { HostCrypto, UdpSocket } from "../../../../sdk/mod.ts";
import type { CallRequest } from "../wire.ts";
import { type Ask, fromBase64, numberIn, toBase64 } from "./answers.ts";
import { filesOf, httpOf, programOf, socketsOf } from "./streams.ts";

export interface HostLink {
  ask(call: number, method: string, args: readonly unknown[]): Promise<unknown>;
  /** Sends a notification. `soon`: batched with other lines of this turn. */
  tell(method: string, params: Readonly<Record<string, unknown>>, when?: "now" | "soon"): void;
  /** Receives a socket's datagrams until its call ends. */
  listen(call: number, socket: number, receive: Receive): void;
  forget(socket: number): void;
}

export type Receive = (bytes: Uint8Array, address: string, port: number) => void;

function udpOf(ask: Ask, link: HostLink, call: number) {
  return {
    resolve: ask("udp.resolve"),
    async bind(local: unknown, receive: Receive): Promise<UdpSocket> {
      const answer = await ask("udp.bind")(local);
      const socket = numberIn(answer, "socket");
      link.listen(call, socket, receive);
      let closed: Promise<void> | undefined;
      return {
        port: numberIn(answer, "port"),
        send(bytes, address, port) {
          if (closed !== undefined) return;
          link.tell("udp.send", { call, socket, bytes: toBase64(bytes), address, port }, "soon");
        },
        close() {
          closed ??= ask("udp.close")(socket).then(() => link.forget(socket));
          return closed;
        },
      };
    },
  };
}

function cryptoOf(ask: Ask): HostCrypto {
  const perform =
    (method: string): HostCrypto["encrypt"] =>
    async (cipher, key, iv, bytes) =>
      fromBase64(await ask(method)(cipher, toBase64(key), toBase64(iv), toBase64(bytes)));
  return { encrypt: perform("crypto.encrypt"), decrypt: perform("crypto.decrypt") };
}

function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      clearTimeout(timer);
      reject(signal.reason);
    };
    const timer = setTimeout(() => {
      signal.removeEventListener("abort", onAbort);
      resolve();
    }, ms);
    signal.addEventListener("abort", onAbort, { once: true });
  });
}

export function guestContext(
  call: number,
  request: CallRequest,
  link: HostLink,
  signal: AbortSignal,
): Readonly<Record<string, unknown>> {
  const ask: Ask =
    (method) =>
    async (...args) => {
      signal.throwIfAborted();
      const answer = await link.ask(call, method, args);
      signal.throwIfAborted();
      return answer ?? undefined;
    };
  const endsMs = performance.now() + (request.remainingMs ?? Number.POSITIVE_INFINITY);
  const at = (level: string) => (text: unknown) => link.tell("log", { call, level, text: String(text) });
  return {
    params: Object.freeze({ ...request.params }),
    node: request.node,
    resource: request.resource,
    signal,
    log: { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") },
    remainingMs: () => Math.max(0, endsMs - performance.now()),
    async sleep(ms: number) {
      signal.throwIfAborted();
      await sleep(ms, signal);
    },
    crypto: cryptoOf(ask),
    state: { get: ask("state.get"), set: ask("state.set"), remove: ask("state.remove") },
    // Every capability exists here. The host denies undeclared ones, and names the missing manifest line.
    run: ask("run"),
    spawn: programOf(ask, "spawn"),
    shell: programOf(ask, "shell"),
    daemon: {
      start: ask("daemon.start"),
      adopt: ask("daemon.adopt"),
      signal: ask("daemon.signal"),
      stop: ask("daemon.stop"),
    },
    fetch: ask("fetch"),
    udp: udpOf(ask, link, call),
    ...socketsOf(ask),
    http: httpOf(ask),
    fs: filesOf(ask),
    cluster: { nodes: ask("cluster.nodes"), instances: ask("cluster.instances") },
    attributes: { get: ask("attributes.get"), set: ask("attributes.set"), remove: ask("attributes.remove") },
    processes: { bootId: ask("processes.bootId"), find: ask("processes.find"), kill: ask("processes.kill") },
    record: { get: ask("record.get"), replace: ask("record.replace") },
    schedule: { intervalMs: ask("schedule.intervalMs"), recheck: ask("schedule.recheck") },
    promotionScore: ask("promotionScore"),
  };
}
