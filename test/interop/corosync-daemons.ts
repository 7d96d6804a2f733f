// Real Corosync daemons for the transport kit. The kit runs in one process, but a daemon accepts only clients in its
// own namespaces, so each daemon gets a client process.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { AgentError, type Corosync, type CorosyncEvent, type CorosyncProcess } from "systole/sdk";
import type { TransportDaemons } from "systole/sdk/testing";
import type { CorosyncRing } from "../lab/testbed.ts";
import type { FromClient, ToClient } from "./corosync-client.ts";

const CLIENT = fileURLToPath(new URL("./corosync-client.ts", import.meta.url));

/** Marker message: everything before it has been delivered. */
const BARRIER = "barrier";

/** A client process in a daemon's namespaces. */
export class Client {
  readonly #child: ChildProcess;
  #answer: ((message: FromClient) => void) | undefined;
  /** Event handler of the current group. */
  receive: ((event: CorosyncEvent) => void) | undefined;
  readonly barriers = new Set<string>();
  onBarrier: (() => void) | undefined;
  isFree = true;

  constructor([command = "", ...words]: readonly string[]) {
    this.#child = spawn(command, [...words, process.execPath, "--import", import.meta.resolve("tsx"), CLIENT], {
      cwd: fileURLToPath(new URL("../..", import.meta.url)),
      stdio: ["ignore", "inherit", "inherit", "ipc"],
      serialization: "advanced",
    });
    this.#child.on("message", (message: FromClient) => {
      if (message.type === "event") this.#hear(message.event);
      else this.#answer?.(message);
    });
  }

  #hear(event: CorosyncEvent): void {
    const text = event.type === "message" ? new TextDecoder().decode(event.bytes) : "";
    if (!text.startsWith(BARRIER)) this.receive?.(event);
    else {
      this.barriers.add(text);
      this.onBarrier?.();
    }
  }

  send(order: ToClient): void {
    this.#child.send(order);
  }

  async ask<Type extends FromClient["type"]>(
    order: ToClient,
    type: Type,
  ): Promise<Extract<FromClient, { type: Type }>> {
    const answer = await new Promise<FromClient>((resolve) => {
      this.#answer = resolve;
      this.send(order);
    });
    if (answer.type === "refused") throw new AgentError("generic", answer.text);
    const isWanted = (one: FromClient): one is Extract<FromClient, { type: Type }> => one.type === type;
    assert.ok(isWanted(answer), `${answer.type} instead of ${type}`);
    return answer;
  }

  end(): void {
    this.#child.kill("SIGKILL");
  }
}

/** Clients of a lab's daemons, for the kit. */
export class RealDaemons implements TransportDaemons {
  readonly #lab: CorosyncRing;
  readonly #clients = new Map<string, Client[]>();
  #settled = 0;

  constructor(lab: CorosyncRing) {
    this.#lab = lab;
  }

  readonly corosync = {
    daemon: (node: string): Corosync => ({
      nodes: async () => {
        const client = this.#take(node);
        const { nodes } = await client.ask({ type: "nodes" }, "nodes");
        client.isFree = true;
        return nodes;
      },
      join: async (group, receive) => {
        const client = this.#take(node);
        client.receive = receive;
        let closing: Promise<void> | undefined;
        const close = async (): Promise<void> => {
          client.receive = undefined;
          await client.ask({ type: "close" }, "closed");
          client.isFree = true;
        };
        const { self } = await client.ask({ type: "join", group }, "joined").catch((error: unknown) => {
          client.isFree = true;
          throw error;
        });
        return {
          self,
          send: (bytes) => client.send({ type: "send", bytes }),
          close: () => {
            closing ??= close();
            return closing;
          },
        };
      },
    }),
    forge: (bytes: Uint8Array, from: CorosyncProcess): void => {
      for (const client of this.#clients.get(`n${from.node}`) ?? []) client.send({ type: "send", bytes });
    },
  };

  /** Takes a client that has not joined a group. */
  #take(node: string): Client {
    const all = this.#clients.get(node) ?? [];
    const client = all.find(({ isFree }) => isFree) ?? new Client(this.#lab.enter(node));
    if (!all.includes(client)) this.#clients.set(node, [...all, client]);
    client.isFree = false;
    return client;
  }

  /**
   * Messages are totally ordered, so a client that has received everyone's barrier has received all earlier messages.
   */
  async settle(): Promise<void> {
    this.#settled += 1;
    const members = [...this.#clients.values()].flat().filter(({ isFree }) => !isFree);
    const texts = members.map((_, index) => `${BARRIER} ${this.#settled} ${index}`);
    const received = members.map(
      (member) =>
        new Promise<void>((resolve) => {
          member.onBarrier = () => {
            if (texts.every((text) => member.barriers.has(text))) resolve();
          };
        }),
    );
    for (const [index, member] of members.entries())
      member.send({ type: "send", bytes: new TextEncoder().encode(texts[index]) });
    await Promise.all(received);
  }

  end(): void {
    for (const client of [...this.#clients.values()].flat()) client.end();
  }
}
