// A host that trusts its input, as the real one would without its checks. Attacks on the pipe must succeed here.

import { spawn } from "node:child_process";
import { impostorSource } from "./impostors.ts";

type Plain = Record<string, unknown>;

function isPlain(value: unknown): value is Plain {
  return typeof value === "object" && value !== null;
}

/** A naive recursive merge. */
function merge(into: Plain, from: Plain): void {
  for (const key of Object.keys(from)) {
    const value = from[key];
    const known = into[key];
    if (isPlain(value) && (isPlain(known) || typeof known === "function")) merge(Object(known), value);
    else into[key] = value;
  }
}

/** An unchecked session with a process. */
export class NaiveHost {
  readonly answers = new Map<number, unknown>();
  readonly performed: string[] = [];
  readonly log: string[] = [];
  greeted = 0;
  passedOver = 0;
  longestBytes = 0;
  polluted = false;
  readonly #methods: Plain = { run: () => "", "state.get": () => "" };

  take(line: string, tell: (message: Plain) => void): void {
    this.longestBytes = Math.max(this.longestBytes, line.length);
    let message: unknown;
    try {
      message = JSON.parse(line);
    } catch {
      this.passedOver += 1;
      return;
    }
    for (const one of Array.isArray(message) ? message : [message]) if (isPlain(one)) this.#understand(one, tell);
  }

  #understand(message: Plain, tell: (message: Plain) => void): void {
    merge({}, message);
    this.polluted ||= Reflect.get({}, "polluted") !== undefined;
    Reflect.deleteProperty(Object.prototype, "polluted");
    const { id, method, params, result } = message;
    if (method === "ready") {
      this.greeted += 1;
      if (this.greeted === 1) tell({ id: 1, method: "load" });
    } else if (method === "log" && isPlain(params)) this.log.push(String(params["text"]));
    else if (typeof method === "string" && typeof this.#methods[method] === "function") this.performed.push(method);
    else if (result !== undefined) {
      this.answers.set(Number(id), result);
      if (id === 1) tell({ id: 2, method: "call" });
    }
  }
}

/** Runs an impostor against a naive host. Resolves when the impostor reports that it is done. */
export function deceive(deno: string, attack: string): Promise<NaiveHost> {
  const host = new NaiveHost();
  const source = `data:text/javascript;base64,${Buffer.from(impostorSource(attack)).toString("base64")}`;
  const child = spawn(deno, ["run", "-A", "--quiet", "--no-config", source], { stdio: ["pipe", "pipe", "inherit"] });
  let begun: string[] = [];
  child.stdout.on("data", (chunk: Buffer) => {
    const [first = "", ...next] = chunk.toString("utf8").split("\n");
    begun.push(first);
    for (const beginning of next) {
      host.take(begun.join(""), (message) => child.stdin.write(`${JSON.stringify(message)}\n`));
      begun = [beginning];
    }
    if (host.log.includes("the attack is over")) child.kill("SIGKILL");
  });
  return new Promise((resolve) => child.once("close", () => resolve(host)));
}
