// Records every capability call of one plugin call, and injects faults into them. It also detects what the result cannot show: undeclared permissions, leaked
// secrets and unawaited work.

import { AgentError } from "../../errors.ts";
import type { Permissions } from "../../permissions.ts";
import type { DollarContext } from "../../standard/zx/command.ts";
import { createDollar } from "../../standard/zx/dollar.ts";
import { accessState, interceptContext, type Send, SYNCHRONOUS } from "../intercept.ts";
import { channelOf, type Deed, programOf, spellDeed, wordsOf } from "./capability-call.ts";
import { CallClock } from "./clock.ts";
import { finishProgram, perform, type Tampering } from "./exchange.ts";
import { Broken } from "./finding.ts";
import { permitted } from "./permitted.ts";

/** A fault to inject into a capability call; undefined for none. */
export type Fate =
  | "refuse"
  | "cut before"
  | "cut after"
  | Tampering
  /** The capability resolves with this value. */
  | { readonly instead: unknown }
  | { readonly error: Error }
  /** The capability takes this much virtual time. */
  | { readonly takesMs: number }
  | undefined;

/** Chooses the fault for each capability call, by its index. `remainingMs`: time until the deadline. */
export type FateOf = (at: number, deed: Deed, remainingMs: number) => Fate;

export interface Watch {
  readonly permissions: Permissions;
  /** Values of the placeholders in permissions. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly secrets: readonly string[];
  readonly state: Map<string, string>;
  readonly fate?: FateOf | undefined;
  /** Virtual time until the deadline. */
  readonly limitMs: number;
  /** `ctx.sleep` waits for the call's clock, so concurrent waits overlap as in a cluster. Otherwise it returns at once. */
  readonly isTimed: boolean;
  /** Advances the fake world's clock. */
  readonly passTime: (ms: number) => Promise<void>;
  /** See CallOptions. */
  readonly isTrial?: boolean | undefined;
  /** Starts the call with an aborted signal. */
  readonly aborted?: boolean | undefined;
}

/** Capabilities that need no permission. */
const FREE = ["state", "crypto", "sleep", "log", "remainingMs"];
/** A plugin that ignores its signal is suspended after this many capability calls. */
const DEEDS_AFTER_SIGNAL = 200;

/** The host's limit for concurrent programs of one call. */
const RECENT_DEEDS = 16;
/** After this many calls without a sleep, each takes virtual time, so that a busy loop reaches its deadline. */
const FREE_DEEDS = 1_000;
const DEED_MS = 50;

/** Yields to the event loop. */
export function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

export class WatchedCall {
  readonly deeds: Deed[] = [];
  /** Violations found during the call, regardless of its result. */
  readonly broken: Broken[] = [];
  readonly clock: CallClock;
  timedOut = false;
  /** The plugin keeps running although its signal has fired. */
  deaf = false;
  /** Calls that were still pending when the plugin's function returned. */
  readonly unawaited: Deed[] = [];
  readonly #watch: Watch;
  readonly #end = new AbortController();
  #over = false;
  #afterSignal = 0;
  #sinceSleep = 0;

  constructor(watch: Watch) {
    this.#watch = watch;
    this.clock = new CallClock(watch.limitMs, watch.passTime);
    if (watch.aborted === true) this.abort("The call was aborted.");
  }

  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** Changes whenever the plugin makes a call or gets a reply. */
  get progress(): number {
    return (
      this.deeds.length +
      this.deeds.slice(-RECENT_DEEDS).filter(({ reply }) => reply !== undefined).length / (RECENT_DEEDS + 1)
    );
  }

  abort(why: string): void {
    this.#end.abort(new Error(why));
  }

  finish(): void {
    this.#over = true;
  }

  context<Context extends DollarContext>(world: Context): Context {
    const inner: unknown = Reflect.get(world, "signal");
    if (inner instanceof AbortSignal)
      inner.addEventListener("abort", () => this.#end.abort(inner.reason), { once: true });
    const overrides: Record<string, unknown> = {
      signal: this.signal,
      params: Object.freeze(Reflect.get(world, "params")),
    };
    const intercepted = interceptContext(world, overrides, (name, args, send) => {
      const deed: Deed = { name, args, trace: new Error(name) };
      if (!SYNCHRONOUS.test(name)) return this.#perform(deed, send);
      if (name.startsWith("log.")) this.#lookForSecrets(deed, "log");
      return name === "remainingMs" && this.#watch.isTimed ? this.clock.remainingMs : send(args);
    });
    // The world's own `$` would bypass the interception. A denial needs no `fail`: it is a finding already.
    overrides["$"] = createDollar(intercepted, () => undefined);
    return intercepted;
  }

  async #perform(deed: Deed, send: Send): Promise<unknown> {
    if (this.#over)
      this.#breaks("awaits-its-work", `\`${spellDeed(deed)}\` began after the function had returned`, deed);
    const at = this.deeds.push(deed) - 1;
    this.#check(deed);
    await turn();
    if (this.signal.aborted) {
      this.#afterSignal += 1;
      this.deaf ||= this.#afterSignal > DEEDS_AFTER_SIGNAL;
      // Suspends the endless loop for good.
      if (this.deaf) return await new Promise(() => undefined);
    }
    this.signal.throwIfAborted();
    if (this.#over) {
      this.unawaited.push(deed);
      return await new Promise(() => undefined);
    }
    const fate = this.#watch.fate?.(at, deed, this.clock.remainingMs);
    try {
      return await this.#befall(fate === "refuse" ? refusalOf(deed) : fate, deed, send);
    } catch (error) {
      deed.error = error;
      throw error;
    }
  }

  async #befall(fate: Fate, deed: Deed, send: Send): Promise<unknown> {
    const wait = async (ms: number): Promise<void> => void (await this.#unlessAborted(this.clock.wait(ms)));
    if (typeof fate === "object" && "instead" in fate) return fate.instead;
    if (typeof fate === "object" && "error" in fate) throw fate.error;
    if (typeof fate === "object" && "takesMs" in fate) await wait(fate.takesMs);
    this.#sinceSleep = deed.name === "sleep" && Number(deed.args[0]) > 0 ? 0 : this.#sinceSleep + 1;
    if (this.#sinceSleep > FREE_DEEDS) await wait(DEED_MS);
    if (fate === "cut before") this.abort("The deadline has passed.");
    this.signal.throwIfAborted();
    const ask = async (args: readonly unknown[]): Promise<unknown> => {
      if (deed.name === "sleep" && this.#watch.isTimed) return await wait(Number(args[0]));
      return deed.name.startsWith("state.") ? accessState(this.#watch.state, deed.name, deed.args) : await send(args);
    };
    const tampering = isTampering(fate) ? fate : undefined;
    const result = await this.#unlessAborted(perform({ deed, tampering, send: ask, wait }));
    if (fate === "cut after") {
      await finishProgram(result);
      this.abort("The deadline has passed.");
    }
    this.signal.throwIfAborted();
    return result;
  }

  /** As on the host, a capability call rejects when the signal fires. */
  async #unlessAborted(work: unknown): Promise<unknown> {
    let giveUp = (): void => undefined;
    const aborted = new Promise<never>((_, reject) => {
      giveUp = () => reject(this.signal.reason);
      if (this.signal.aborted) giveUp();
      this.signal.addEventListener("abort", giveUp, { once: true });
    });
    try {
      return await Promise.race([work, aborted]);
    } finally {
      this.signal.removeEventListener("abort", giveUp);
    }
  }

  #check(deed: Deed): void {
    const [capability = ""] = deed.name.split(".");
    if (FREE.includes(capability)) return;
    const missing = permitted(deed, this.#watch.permissions, this.#watch.values);
    if (missing !== undefined) {
      if (!isLibraryRead(deed)) this.#breaks("declares-what-it-uses", `\`${spellDeed(deed)}\`: ${missing}`, deed);
      throw new AgentError("privileges", `${spellDeed(deed)} is denied: ${missing}.`, { denied: true });
    }
    if (wordsOf(deed).length > 0) this.#lookForSecrets(deed, "arguments");
    if (deed.name === "attributes.set") this.#lookForSecrets(deed, "attributes");
    if (deed.name === "record.replace") this.#lookForSecrets(deed, "value");
  }

  #lookForSecrets(deed: Deed, where: "log" | "arguments" | "attributes" | "value"): void {
    const shown = (where === "arguments" ? wordsOf(deed) : deed.args.slice(0, 2).flat()).join(" ");
    if (this.#watch.secrets.some((secret) => shown.includes(secret)))
      this.#breaks("keeps-secrets", `\`${deed.name}\` has the value of a secret parameter in its ${where}`, deed);
  }

  #breaks(rule: string, seen: string, { trace }: Deed): void {
    this.broken.push(new Broken(rule, seen, { trace }));
  }
}

/** A stack frame in a package other than Systole and its runtime dependencies. */
const LIBRARY_FRAME = /\/node_modules\/(?!systole\/|zx\/|tsx\/)(?!.*\/node_modules\/)/;

/** Libraries probe for optional files, as the AWS SDK does for ~/.aws/config, and continue after a denial. If one needs the file, the call fails. */
function isLibraryRead({ name, trace }: Deed): boolean {
  return /^fs\.(read|stat|list)/.test(name) && LIBRARY_FRAME.test(trace.stack ?? "");
}

function isTampering(fate: Fate): fate is Tampering {
  return fate === "hang" || (typeof fate === "object" && ("reply" in fate || "rewrite" in fate));
}

/** Programs whose exit code 1 means "no" or "none". They fail with another code. */
const ANSWERS_WITH_1 = /^([ef]?grep|pgrep|pkill|pidof|test|\[|cmp|diff|findmnt|mountpoint)$/;

/** A command failure, with an exit code that no program uses as a result. */
export const COMMAND_FAULT: Fate = { reply: { code: 125, text: "", stderr: "Permission denied" } };

function refusalOf(deed: Deed): Fate {
  const channel = channelOf(deed);
  if (channel === "http") return { reply: { code: 403, text: "Forbidden" } };
  if (channel !== "command")
    return { error: new AgentError("generic", `${deed.name} failed: Permission denied`, { systemCode: "EACCES" }) };
  return ANSWERS_WITH_1.test(programOf(deed))
    ? COMMAND_FAULT
    : { reply: { code: 1, text: "", stderr: "Permission denied" } };
}
