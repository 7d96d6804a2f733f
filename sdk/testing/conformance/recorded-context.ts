// A context that is watched: whatever a plugin does through `ctx` goes through here. So the kit knows what was done and where, can refuse it or
// cut the call off in the middle, and sees what no answer of the plugin would tell: undeclared deeds, secrets that show, work that nobody awaited.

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

/** What becomes of a deed, if not what the world makes of it. */
export type Fate =
  | "refuse"
  | "cut before"
  | "cut after"
  | Tampering
  /** The capability resolves with that. */
  | { readonly instead: unknown }
  | { readonly error: Error }
  /** It is done after so much virtual time. */
  | { readonly takesMs: number }
  | undefined;

/** Decides about each deed, by its number in the call. `remainingMs`: until the call's deadline. */
export type FateOf = (at: number, deed: Deed, remainingMs: number) => Fate;

/** How a call is watched. */
export interface Watch {
  readonly permissions: Permissions;
  /** What placeholders in permissions stand for. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly secrets: readonly string[];
  /** What survives the plugin's process: `ctx.state`, by key. */
  readonly state: Map<string, string>;
  readonly fate?: FateOf | undefined;
  /** The virtual time until the deadline. */
  readonly limitMs: number;
  /** `ctx.sleep` waits for the call's clock, so concurrent waits overlap as they do in a cluster. Otherwise it returns at once. */
  readonly isTimed: boolean;
  /** Lets virtual time pass in the world. */
  readonly passTime: (ms: number) => Promise<void>;
  /** See CallOptions. */
  readonly isTrial?: boolean | undefined;
  /** The signal has fired already when the call begins. */
  readonly aborted?: boolean | undefined;
}

/** What a plugin gets without a permission. */
const FREE = ["state", "crypto", "sleep", "log", "remainingMs"];
/** A plugin that goes on after its signal has fired is stopped after so many deeds. */
const DEEDS_AFTER_SIGNAL = 200;

/** As many as a call may have programs at a time. */
const RECENT_DEEDS = 16;
/** After so many requests without a sleep, each takes virtual time: so a loop that polls without a pause reaches its deadline. */
const FREE_DEEDS = 1_000;
const DEED_MS = 50;

/** Lets everything else go on for a moment. */
export function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

/** One call of a plugin, seen from its context. */
export class WatchedCall {
  readonly deeds: Deed[] = [];
  /** What the plugin has broken in this call, whatever it answers. */
  readonly broken: Broken[] = [];
  readonly clock: CallClock;
  /** The clock has reached the deadline. */
  timedOut = false;
  /** It does not end, although its signal has fired. */
  deaf = false;
  /** Begun, and not yet done when the plugin's function returned. */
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

  /** Changes whenever the plugin begins a request or gets a reply. */
  get progress(): number {
    return (
      this.deeds.length +
      this.deeds.slice(-RECENT_DEEDS).filter(({ reply }) => reply !== undefined).length / (RECENT_DEEDS + 1)
    );
  }

  abort(why: string): void {
    this.#end.abort(new Error(why));
  }

  /** The plugin's function has returned or thrown. */
  finish(): void {
    this.#over = true;
  }

  /** The same context, watched. */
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
      // It would go on for ever: let it wait for ever.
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

  /** As the host does it: a deed rejects when the signal fires. */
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

/** A stack frame in a package other than Systole and those that it runs on. */
const LIBRARY_FRAME = /\/node_modules\/(?!systole\/|zx\/|tsx\/)(?!.*\/node_modules\/)/;

/** Libraries look for optional files, as the AWS SDK does for ~/.aws/config, and go on when that is denied. If one needs the file, the call fails. */
function isLibraryRead({ name, trace }: Deed): boolean {
  return /^fs\.(read|stat|list)/.test(name) && LIBRARY_FRAME.test(trace.stack ?? "");
}

function isTampering(fate: Fate): fate is Tampering {
  return fate === "hang" || (typeof fate === "object" && ("reply" in fate || "rewrite" in fate));
}

/** Programs whose exit code 1 is an answer, "no" or "none". They fail with another code. */
const ANSWERS_WITH_1 = /^([ef]?grep|pgrep|pkill|pidof|test|\[|cmp|diff|findmnt|mountpoint)$/;

/** A command that could not do its work, by an exit code that no program uses for an answer. */
export const COMMAND_FAULT: Fate = { reply: { code: 125, text: "", stderr: "Permission denied" } };

/** What a refusing machine or server answers. */
function refusalOf(deed: Deed): Fate {
  const channel = channelOf(deed);
  if (channel === "http") return { reply: { code: 403, text: "Forbidden" } };
  if (channel !== "command")
    return { error: new AgentError("generic", `${deed.name} failed: Permission denied`, { systemCode: "EACCES" }) };
  return ANSWERS_WITH_1.test(programOf(deed))
    ? COMMAND_FAULT
    : { reply: { code: 1, text: "", stderr: "Permission denied" } };
}
