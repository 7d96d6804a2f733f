// Gives a test process synchronous access to the objects of the mirror: a process of the sandbox's Deno, which computes
// what the test's Node.js cannot (main.ts). It starts at the first use, and ends with the test process.

import { KeyObject } from "node:crypto";
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from "node:worker_threads";
import { decode, type Encoded, encode, type Handle, type Request, type Response, ROOT } from "./wire.ts";

export interface MirrorCommand {
  readonly program: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** The timeout of a request. The slowest generates a key, in seconds, and the machine may be overloaded. */
const RESPONSE_TIMEOUT_MS = 120_000;

/** A thread that owns the pipes, because the test's own thread blocks until the response is there. */
const RELAY = `
const { command, port, responses } = require("node:worker_threads").workerData;
const child = require("node:child_process").spawn(command.program, command.args, { env: command.env });
const deliver = (message) => { port.postMessage(message); Atomics.add(responses, 0, 1); Atomics.notify(responses, 0); };
let stderr = "";
child.stderr.on("data", (text) => { stderr += text; });
child.stdin.on("error", () => {});
child.on("error", (error) => { stderr += error.message; }).on("close", () => deliver({ ended: stderr }));
require("node:readline").createInterface({ input: child.stdout }).on("line", deliver);
port.on("message", (line) => child.stdin.write(line + "\\n"));`;

/** An argument is an object of the test process that cannot be copied. */
export class NotCopyable extends TypeError {}

const ERROR_CLASSES: Readonly<Record<string, ErrorConstructor>> = { Error, RangeError, SyntaxError, TypeError };

function errorOf({ name, message, code }: Extract<Response, { error: unknown }>["error"]): Error {
  const error = ERROR_CLASSES[name]?.(message) ?? new DOMException(message, name);
  return code === undefined || error instanceof DOMException ? error : Object.assign(error, { code });
}

/** The data that the APIs accept in place of an object. */
function dataOf(object: object): unknown {
  if (object instanceof URL) return object.href;
  if (!(object instanceof KeyObject)) throw new NotCopyable(`Pass plain data here, not a ${object.constructor.name}.`);
  if (object.type === "secret") return object.export();
  return object.export({ format: "pem", type: object.type === "public" ? "spki" : "pkcs8" });
}

export class Mirror {
  readonly #command: MirrorCommand;
  readonly #proxies = new Map<number, object>();
  readonly #handles = new WeakMap<object, Handle>();
  /** Counts the responses. */
  readonly #responses = new Int32Array(new SharedArrayBuffer(4));
  #port: MessagePort | undefined;
  #failure: Error | undefined;

  constructor(command: MirrorCommand) {
    this.#command = command;
  }

  /** The value at a path, such as `globalThis.Math.f16round` or `crypto.createHash`. */
  get(path: string): unknown {
    return path.split(".").reduce<unknown>((owner, name) => Reflect.get(Object(owner), name), this.#proxyOf(ROOT));
  }

  /** Calls the function at a path, by default as a method of its owner. */
  call(path: string, args: readonly unknown[], self = this.get(path.replace(/\.\w+$/, ""))): unknown {
    return this.#perform("apply", [this.get(path), self, args]);
  }

  owns(value: unknown): boolean {
    return typeof value === "object" && value !== null && this.#handles.has(value);
  }

  #proxyOf(handle: Handle): object {
    const known = this.#proxies.get(handle.id);
    if (known !== undefined) return known;

    // A bound class can be called and constructed, and has no fixed property that the proxy would have to repeat.
    const proxy: object = new Proxy(handle.isFunction ? class {}.bind(undefined) : {}, {
      get: (_, key) => this.#perform("get", [proxy, key]),
      has: (_, key) => this.#perform("has", [proxy, key]) === true,
      ownKeys: () => Object(this.#perform("ownKeys", [proxy])),
      getPrototypeOf: () => {
        const prototype = this.#perform("getPrototypeOf", [proxy]);
        return prototype === null ? null : Object(prototype);
      },
      apply: (_, self, args) => this.#perform("apply", [proxy, self, args]),
      construct: (_, args) => Object(this.#perform("construct", [proxy, args])),
    });
    this.#proxies.set(handle.id, proxy);
    this.#handles.set(proxy, handle);
    return proxy;
  }

  #encode(value: unknown): Encoded {
    return encode(
      value,
      (object) => this.#handles.get(object),
      (object) => this.#encode(dataOf(object)),
    );
  }

  #perform(operation: Request["operation"], args: readonly unknown[]): unknown {
    const response = this.#exchange({ operation, args: args.map((arg) => this.#encode(arg)) });
    if ("error" in response) {
      if (response.isAsync) return Promise.reject(errorOf(response.error));
      throw errorOf(response.error);
    }

    const value = decode(response.value, (handle) => this.#proxyOf(handle));
    return response.isAsync ? Promise.resolve(value) : value;
  }

  #exchange(request: Request): Response {
    if (this.#failure !== undefined) throw this.#failure;
    this.#port ??= this.#start();

    const before = Atomics.load(this.#responses, 0);
    this.#port.postMessage(JSON.stringify(request));

    // The notification of the previous response can come late. Only a changed count means a response.
    while (Atomics.wait(this.#responses, 0, before, RESPONSE_TIMEOUT_MS) === "ok");

    const message: unknown = receiveMessageOnPort(this.#port)?.message;
    if (typeof message === "string") return JSON.parse(message);

    const why = message === undefined ? "does not respond" : `has ended: ${Reflect.get(Object(message), "ended")}`;
    this.#failure = new Error(`The kit needs the sandbox's runtime ${this.#command.program}, which ${why}`);
    throw this.#failure;
  }

  #start(): MessagePort {
    const { port1, port2 } = new MessageChannel();
    const workerData = { command: this.#command, port: port2, responses: this.#responses };
    // The empty `execArgv` keeps the test's loaders out of the thread.
    new Worker(RELAY, { eval: true, execArgv: [], env: {}, workerData, transferList: [port2] }).unref();
    return port1;
  }
}
