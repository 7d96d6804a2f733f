// Minimal debugger client that speaks the V8 inspector protocol over a real WebSocket.

import assert from "node:assert/strict";
import Type, { type Static } from "typebox";
import { Value } from "typebox/value";
import { WebSocket } from "undici";

const MessageSchema = Type.Object({
  id: Type.Optional(Type.Number()),
  method: Type.Optional(Type.String()),
  params: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
  result: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
  error: Type.Optional(Type.Object({ message: Type.String() })),
});
type Message = Static<typeof MessageSchema>;
type Members = Readonly<Record<string, unknown>>;

/** A connection to a process that waits for a debugger. */
export class Inspector {
  readonly #socket: WebSocket;
  readonly #heard: Message[] = [];
  #asked = 0;
  #isOver = false;
  #wake: () => void = () => undefined;

  private constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.addEventListener("close", () => {
      this.#isOver = true;
      this.#wake();
    });
    socket.addEventListener("message", ({ data }) => {
      this.#heard.push(Value.Parse(MessageSchema, JSON.parse(String(data))));
      this.#wake();
    });
  }

  static async attach(address: string): Promise<Inspector> {
    const socket = new WebSocket(address);
    const inspector = new Inspector(socket);
    await new Promise((open, fail) => {
      socket.addEventListener("open", open, { once: true });
      socket.addEventListener("error", () => fail(new Error(`Nobody answers at ${address}.`)), { once: true });
    });
    return inspector;
  }

  async ask(method: string, params: Members = {}): Promise<Members> {
    this.#asked += 1;
    const id = this.#asked;
    this.#socket.send(JSON.stringify({ id, method, params }));
    const answer = await this.#next((message) => message.id === id);
    assert.equal(answer.error, undefined, method);
    return answer.result ?? {};
  }

  /** Resolves with the next matching event, which may already have arrived. Each event is returned once. */
  async event(method: string, isMeant: (params: Members) => boolean = () => true): Promise<Members> {
    const found = await this.#next((message) => message.method === method && isMeant(message.params ?? {}));
    return found.params ?? {};
  }

  close(): void {
    this.#socket.close();
  }

  async #next(isMeant: (message: Message) => boolean): Promise<Message> {
    for (;;) {
      const at = this.#heard.findIndex(isMeant);
      const [found] = at < 0 ? [] : this.#heard.splice(at, 1);
      if (found !== undefined) return found;
      assert.ok(!this.#isOver, "The process has ended.");
      await new Promise<void>((wake) => {
        this.#wake = wake;
      });
    }
  }
}
