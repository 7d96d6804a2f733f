// Records the messages that a fake fence device sends to its driver (the plugin), over any channel, and replaces some
// of them. It also observes whether the driver acted on a message. An injected message tests nothing if the driver
// discarded it, or kept waiting for its end.

import type { Udp } from "../../../context.ts";
import type { ByteReader, ByteWriter, Connection, Subprocess } from "../../../streams.ts";
import { FakePipe, settle } from "../../fake-pipe.ts";
import type { FakeContext, FakeWorld } from "../../fakes.ts";

interface Origin {
  /** `whole`: an HTTP body, a file or the output of a program. `stream`: a chunk of a connection or a dialogue. */
  readonly framing: "whole" | "stream" | "datagram";
  /** The URL, file or program. */
  readonly subject?: string;
  /** Index of the write or datagram that it answers, if any. */
  readonly requestAt?: number | undefined;
}

export interface Message extends Origin {
  readonly bytes: Uint8Array;
  readonly isInjected: boolean;
  readonly arrivedMs: number;
  /** What the plugin did next. `read-end`: it read on to the end of the connection. */
  reaction?: "acted" | "waited" | "read-end";
}

/** Changes to a conversation. Each function returns undefined to change nothing. */
export interface Injection {
  /** Replaces the message with this index. */
  readonly replace?: (bytes: Uint8Array, at: number) => Uint8Array | undefined;
  /** Answers the write or datagram with this index. The device does not receive it. */
  readonly answer?: (request: Uint8Array, at: number) => Uint8Array | undefined;
}

type Stream = ByteReader & Pick<ByteWriter, "write">;

export class Conversation {
  readonly messages: Message[] = [];
  /** The world for the one call that is recorded. */
  readonly world: FakeWorld;
  readonly #injection: Injection;
  #requests = 0;

  constructor(world: FakeWorld, injection: Injection = {}) {
    this.world = { ...world, context: (params, options) => this.#context(world.context(params, options)) };
    this.#injection = injection;
  }

  /** Records the reaction to the pending messages. An action after a timeout counts as waiting. */
  react(reaction: NonNullable<Message["reaction"]>): void {
    for (const message of this.messages)
      message.reaction ??= this.world.nowMs() > message.arrivedMs ? "waited" : reaction;
  }

  #receive(origin: Origin, given: Uint8Array, isInjected = false): Uint8Array {
    const injected = isInjected ? given : this.#injection.replace?.(given, this.messages.length);
    const bytes = new Uint8Array(injected ?? given);
    const message = { ...origin, bytes, isInjected: injected !== undefined, arrivedMs: this.world.nowMs() };
    this.messages.push(origin.framing === "whole" ? { ...message, reaction: "acted" } : message);
    return bytes.slice();
  }

  #receiveText(subject: string, text: string): string {
    return Buffer.from(this.#receive({ framing: "whole", subject }, Buffer.from(text))).toString();
  }

  #request(bytes: Uint8Array): { readonly at: number; readonly answer: Uint8Array | undefined } {
    const at = this.#requests;
    this.#requests += 1;
    this.react("acted");
    return { at, answer: this.#injection.answer?.(bytes, at) };
  }

  #context<Parameters>(real: FakeContext<Parameters>): FakeContext<Parameters> {
    const request: typeof real.http.request = async (...args) => {
      const response = await real.http.request(...args);
      const body = new FakePipe();
      // A fake server sends its body in one chunk.
      await body.write(
        this.#receive({ framing: "whole", subject: args[0] }, (await response.read()) ?? new Uint8Array()),
      );
      await body.end();
      return { ...response, headers: response.headers.filter(([name]) => name !== "content-length"), read: body.read };
    };
    const readText: typeof real.fs.readText = async (...args) => {
      const text = await real.fs.readText(...args);
      return text === undefined ? undefined : this.#receiveText(args[0], text);
    };

    return {
      ...real,
      run: (...args) =>
        real.run(...args).then((result) => ({ ...result, stdout: this.#receiveText(args[0], result.stdout) })),
      fetch: (...args) =>
        real.fetch(...args).then((result) => ({ ...result, text: this.#receiveText(args[0], result.text) })),
      http: { ...real.http, request },
      fs: { ...real.fs, readText },
      spawn: async (...args) => this.#program(await real.spawn(...args)),
      shell: async (...args) => this.#program(await real.shell(...args)),
      tcp: { ...real.tcp, connect: async (...args) => this.#connection(await real.tcp.connect(...args)) },
      unix: { ...real.unix, connect: async (...args) => this.#connection(await real.unix.connect(...args)) },
      udp: this.#udp(real.udp),
    };
  }

  #udp(real: Udp): Udp {
    const bind: Udp["bind"] = async (local, receive) => {
      const socket = await real.bind(local, (bytes, ...peer) =>
        receive(this.#receive({ framing: "datagram", requestAt: this.#requests - 1 }, bytes), ...peer),
      );
      const send: typeof socket.send = (bytes, ...peer) => {
        const { at, answer } = this.#request(bytes);
        if (answer === undefined) socket.send(bytes, ...peer);
        else if (answer.length > 0)
          receive(this.#receive({ framing: "datagram", requestAt: at }, answer, true), ...peer);
      };
      return { ...socket, send };
    };
    return { ...real, bind };
  }

  #connection(real: Connection): Connection {
    const close = async (): Promise<void> => {
      this.react("acted");
      await real.close();
    };
    return { ...real, ...this.#stream(real, real.close, () => "stream"), close };
  }

  #program(real: Subprocess): Subprocess {
    let framing: Message["framing"] = "stream";
    const onExit = (): void => {
      framing = "whole";
    };
    real.wait().then(onExit, onExit);

    const { read, write } = this.#stream({ ...real.stdin, ...real.stdout }, real.kill, () => framing);
    return { ...real, stdin: { ...real.stdin, write }, stdout: { read } };
  }

  /**
   * Records a stream, and injects answers into it. The device hangs up if the injected answer is empty, or if the
   * plugin waits for more after an injected message.
   */
  #stream(real: Stream, hangUp: () => Promise<void>, framing: () => Message["framing"]): Stream {
    const answers = new FakePipe();
    let nextAnswer: Promise<Uint8Array | undefined> | undefined;
    let nextChunk: Promise<Uint8Array | undefined> | undefined;
    let requestAt: number | undefined;

    const read = async (): Promise<Uint8Array | undefined> => {
      void this.#hangUpOnWait(hangUp);
      nextAnswer ??= answers.read();
      nextChunk ??= real.read();
      const { bytes, isInjected } = await Promise.race([
        nextAnswer.then((bytes) => ({ bytes, isInjected: true })),
        nextChunk.then((bytes) => ({ bytes, isInjected: false })),
      ]);
      if (isInjected) nextAnswer = undefined;
      else nextChunk = undefined;

      if (bytes !== undefined) return this.#receive({ framing: framing(), requestAt }, bytes, isInjected);
      this.react("read-end");
      return undefined;
    };

    const write = async (bytes: Uint8Array): Promise<void> => {
      const { at, answer } = this.#request(bytes);
      requestAt = at;
      if (answer === undefined) await real.write(bytes);
      else await (answer.length === 0 ? hangUp() : answers.write(answer));
    };
    return { read, write };
  }

  async #hangUpOnWait(hangUp: () => Promise<void>): Promise<void> {
    const isPending = ({ isInjected, reaction }: Message): boolean => isInjected && reaction === undefined;
    const message = this.messages.find(isPending);
    if (message === undefined) return;

    // The fake world takes one round to end a stream.
    await settle();
    await settle();
    if (!isPending(message)) return;
    this.react("waited");
    await hangUp();
  }
}

/** Whether the plugin acted on an injected message. `usual`: the message that it gets there otherwise. */
export function wasParsed(messages: readonly Message[], usual: Message): boolean {
  const reaction = messages.find(({ isInjected }) => isInjected)?.reaction;
  return reaction === "acted" || (reaction === "read-end" && usual.reaction === "read-end");
}
