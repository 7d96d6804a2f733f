// A client on a machine of the lab, whose sockets this process uses. A child process in that machine's network namespace
// connects, and hands the socket over.

import { type ChildProcess, spawn } from "node:child_process";
import { Socket } from "node:net";
import { attempt, type Command } from "../command.ts";

export interface Endpoint {
  readonly protocol: "tcp" | "udp";
  readonly address: string;
  readonly port: number;
}

/** The kernel accepts a connection, so a busy server does not come near this. Only a firewall does. */
const CONNECT_TIMEOUT_MS = 2_000;
/** A port that ignores a datagram costs this much each time. */
const DATAGRAM_TIMEOUT_S = 0.2;

/** Paused, so that the child does not read the server's greeting. */
const CONNECT = `process.on("message", ({ id, address, port }) => {
  const socket = net.connect({ host: address, port, timeout: ${CONNECT_TIMEOUT_MS} }).pause();
  socket.on("connect", () => process.send(id, socket.setTimeout(0)));
  socket.on("timeout", () => socket.destroy(new Error("timeout"))).on("error", () => process.send(id));
})`;

export class Visitor {
  readonly #enter: Command;
  readonly #waiting = new Map<unknown, (socket: Socket | undefined) => void>();
  #child: ChildProcess | undefined;

  /** `enter`: the prefix that runs a command in the namespace. */
  constructor(enter: Command) {
    this.#enter = enter;
  }

  /** Resolves with undefined if the port is closed to this machine. */
  connect({ address, port }: Endpoint): Promise<Socket | undefined> {
    this.#child ??= this.#start();
    const id = this.#waiting.size;
    this.#child.send({ id, address, port });
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }

  /** Whether the datagram, a format for `printf`, gets a reply. */
  async getsReply({ address, port }: Endpoint, datagram: string): Promise<boolean> {
    const script = `exec <>/dev/udp/${address}/${port} && env printf "$0" >&0 && timeout ${DATAGRAM_TIMEOUT_S} head -c 1`;
    return (await attempt([...this.#enter, "bash", "-c", script, datagram])).out !== "";
  }

  close(): void {
    this.#child?.kill("SIGKILL");
  }

  #start(): ChildProcess {
    const [program = "", ...words] = [...this.#enter, process.execPath, "-e", CONNECT];
    const child = spawn(program, words, { stdio: ["ignore", "ignore", "inherit", "ipc"] });
    return child.on("message", (id, socket) => this.#waiting.get(id)?.(socket instanceof Socket ? socket : undefined));
  }
}
