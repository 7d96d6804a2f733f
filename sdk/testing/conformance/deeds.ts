// A context that is watched: whatever a plugin does through `ctx` goes through here. So the kit knows what was done and where, can refuse it or
// cut the call off in the middle, and sees what no answer of the plugin would tell: undeclared deeds, secrets that show, work that nobody awaited.

import { AgentError } from "../../errors.ts";
import type { Permissions } from "../../permissions.ts";
import { type Deed, spellDeed } from "./deed.ts";
import { Broken } from "./finding.ts";
import { permitted } from "./permitted.ts";

/** What becomes of a deed, if not what the world makes of it. `instead`: it answers that. */
export type Fate = "refuse" | "cut before" | "cut after" | { readonly instead: unknown } | undefined;

/** How a call is watched. */
export interface Watch {
  readonly permissions: Permissions;
  /** What placeholders in permissions stand for. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly secrets: readonly string[];
  /** What survives the plugin's process: `ctx.state`, by key. */
  readonly state: Map<string, string>;
  /** Decides about each deed, by its number in the call. */
  readonly fate?: (at: number, deed: Deed) => Fate;
  /** The signal has fired already when the call begins. */
  readonly aborted?: boolean;
}

/** What a plugin gets without a permission. */
const FREE = ["state", "crypto", "sleep", "log", "remainingMs"];
/** What answers at once, without a promise. */
const AT_ONCE = /^(log\.|remainingMs$)/;
/** A plugin that goes on after its signal has fired is stopped after so many deeds. */
const DEEDS_AFTER_SIGNAL = 200;

/** Lets everything else go on for a moment. */
export function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

/** One call of a plugin, seen from its context. */
export class WatchedCall {
  readonly deeds: Deed[] = [];
  /** What the plugin has broken in this call, whatever it answers. */
  readonly broken: Broken[] = [];
  /** Deeds that are under way. */
  underWay = 0;
  /** It does not end, although its signal has fired. */
  deaf = false;
  /** Begun, and not yet done when the plugin's function returned. */
  readonly unawaited: Deed[] = [];
  readonly #watch: Watch;
  readonly #end = new AbortController();
  #over = false;
  #afterSignal = 0;

  constructor(watch: Watch) {
    this.#watch = watch;
    if (watch.aborted === true) this.abort("The call was aborted.");
  }

  get signal(): AbortSignal {
    return this.#end.signal;
  }

  abort(why: string): void {
    this.#end.abort(new Error(why));
  }

  /** The plugin's function has returned or thrown. */
  finish(): void {
    this.#over = true;
  }

  /** The same context, watched. */
  context<Context extends object>(world: Context): Context {
    const inner: unknown = Reflect.get(world, "signal");
    if (inner instanceof AbortSignal)
      inner.addEventListener("abort", () => this.#end.abort(inner.reason), { once: true });
    return this.#watched(world, "");
  }

  #watched<Target extends object>(target: Target, path: string): Target {
    return new Proxy(target, {
      get: (from, key) => {
        const value: unknown = Reflect.get(from, key);
        if (typeof key !== "string") return value;
        if (path === "" && key === "signal") return this.signal;
        if (path === "" && key === "params") return Object.freeze(value);
        const named = path === "" ? key : `${path}.${key}`;
        const isCapability = typeof value === "function" || (typeof value === "object" && value !== null);
        return isCapability ? this.#watched(value, named) : value;
      },
      apply: (from, _self, args: unknown[]) => {
        const deed: Deed = { name: path, args, trace: new Error(path) };
        const go = (): unknown => (typeof from === "function" ? Reflect.apply(from, undefined, args) : undefined);
        if (!AT_ONCE.test(path)) return this.#perform(deed, go);
        if (path.startsWith("log.")) this.#lookForSecrets(deed, "log");
        return go();
      },
    });
  }

  async #perform(deed: Deed, go: () => unknown): Promise<unknown> {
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
    return await this.#befall(this.#watch.fate?.(at, deed), deed, go);
  }

  async #befall(fate: Fate, deed: Deed, go: () => unknown): Promise<unknown> {
    if (fate === "refuse") return refused(deed);
    if (typeof fate === "object") return fate.instead;
    if (fate === "cut before") this.abort("The deadline has passed.");
    this.signal.throwIfAborted();
    this.underWay += 1;
    try {
      const result = await this.#unlessAborted(deed.name.startsWith("state.") ? this.#remember(deed) : go());
      if (fate === "cut after") this.abort("The deadline has passed.");
      this.signal.throwIfAborted();
      return result;
    } finally {
      this.underWay -= 1;
    }
  }

  /** As the host does it: a deed rejects when the signal fires. */
  async #unlessAborted(work: unknown): Promise<unknown> {
    let giveUp = (): void => undefined;
    const aborted = new Promise<never>((_, reject) => {
      giveUp = () => reject(this.signal.reason);
      this.signal.addEventListener("abort", giveUp, { once: true });
    });
    try {
      return await Promise.race([work, aborted]);
    } finally {
      this.signal.removeEventListener("abort", giveUp);
    }
  }

  #remember({ name, args: [key, value] }: Deed): string | undefined {
    if (name === "state.get") return this.#watch.state.get(String(key));
    if (name === "state.set") this.#watch.state.set(String(key), String(value));
    else this.#watch.state.delete(String(key));
    return undefined;
  }

  #check(deed: Deed): void {
    const [capability = ""] = deed.name.split(".");
    if (FREE.includes(capability)) return;
    const missing = permitted(deed, this.#watch.permissions, this.#watch.values);
    if (missing !== undefined) {
      this.#breaks("declares-what-it-uses", `\`${spellDeed(deed)}\`: ${missing}`, deed);
      throw new AgentError("generic", `${spellDeed(deed)} is denied: ${missing}.`);
    }
    if (deed.name === "run" || deed.name === "daemon.start") this.#lookForSecrets(deed, "arguments");
    if (deed.name === "attributes.set") this.#lookForSecrets(deed, "attributes");
    if (deed.name === "record.replace") this.#lookForSecrets(deed, "value");
  }

  #lookForSecrets(deed: Deed, where: "log" | "arguments" | "attributes" | "value"): void {
    const shown = deed.args.slice(0, 2).flat().join(" ");
    if (this.#watch.secrets.some((secret) => shown.includes(secret)))
      this.#breaks("keeps-secrets", `\`${deed.name}\` has the value of a secret parameter in its ${where}`, deed);
  }

  #breaks(rule: string, seen: string, { trace }: Deed): void {
    this.broken.push(new Broken(rule, seen, { trace }));
  }
}

/** What a refusing machine or server answers. */
function refused({ name, args }: Deed): unknown {
  const how = args[2];
  const allowed = typeof how === "object" && how !== null && Reflect.get(how, "allowFailure") === true;
  if (name === "run" && allowed) return { code: 1, stdout: "", stderr: "Permission denied" };
  if (name === "fetch") return { status: 403, headers: {}, text: "Forbidden" };
  if (name === "run") throw new AgentError("generic", `${args[0]} failed with exit code 1: Permission denied`);
  throw new AgentError("generic", `${name} failed: Permission denied`);
}
