// Records every capability call of one plugin call, and injects faults into them. It also detects what the result
// cannot show: undeclared permissions, leaked secrets and unawaited work.

import { setMaxListeners } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { AgentError } from "../../errors.ts";
import { addressesIn, ResolvedNames } from "../../grants/names.ts";
import type { Permissions } from "../../permissions.ts";
import type { DollarContext } from "../../standard/zx/command.ts";
import { createDollar } from "../../standard/zx/dollar.ts";
import { accessState, interceptContext, type Send, SYNCHRONOUS } from "../intercept.ts";
import { argvOf, type CapabilityCall, channelOf, formatCall, programOf } from "./capability-call.ts";
import { CallClock } from "./clock.ts";
import { finishProgram, perform, type Tampering } from "./exchange.ts";
import { Violation } from "./finding.ts";
import { missingPermission } from "./permitted.ts";

/** A fault to inject into a capability call; undefined for none. */
export type Fault =
  /** Denies the call: status 403, a failed command or EACCES. */
  | "refuse"
  /** The deadline passes just before the call takes effect. */
  | "cut before"
  /** The deadline passes just after the call has taken effect. */
  | "cut after"
  | Tampering
  /** The capability resolves with this value. */
  | { readonly instead: unknown }
  | { readonly error: Error }
  /** The capability takes this much virtual time. */
  | { readonly takesMs: number }
  | undefined;

/** Chooses the fault for each capability call, by its index. `remainingMs`: time until the deadline. */
export type FaultInjector = (at: number, request: CapabilityCall, remainingMs: number) => Fault;

export interface RecorderOptions {
  readonly permissions: Permissions;
  /** Values of the placeholders in permissions. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly secrets: readonly string[];
  readonly state: Map<string, string>;
  readonly fault?: FaultInjector | undefined;
  /** Virtual time until the deadline. */
  readonly limitMs: number;
  /** True if the scenario has set `limitMs`, and false if it is the fake world's default. */
  readonly isTimed: boolean;
  /** Advances the fake world's clock. */
  readonly advanceTime: (ms: number) => Promise<void>;
  /** See CallOptions. */
  readonly isTrial?: boolean | undefined;
  /** Starts the call with an aborted signal. */
  readonly aborted?: boolean | undefined;
}

/** Capabilities that need no permission. */
const UNRESTRICTED = ["state", "crypto", "sleep", "log", "remainingMs"];
const CONNECTS: ReadonlySet<string> = new Set(["tcp.connect", "unix.connect"]);
/** A plugin that ignores its signal is suspended after this many capability calls. */
const MAX_CALLS_AFTER_SIGNAL = 200;

/** The host's limit for concurrent programs of one call. */
const RECENT_CALLS = 16;
/** After this many calls without a sleep, each takes virtual time, so that a busy loop reaches its deadline. */
const FREE_CALLS = 1_000;
const BUSY_LOOP_CALL_MS = 50;

/**
 * The names that each plugin has resolved. They outlive a call, because a library caches addresses across calls and
 * scenarios.
 */
const resolvedByPlugin = new WeakMap<Permissions, ResolvedNames>();

export class CallRecorder {
  readonly requests: CapabilityCall[] = [];
  /** Violations found during the call, regardless of its result. */
  readonly violations: Violation[] = [];
  readonly clock: CallClock;
  timedOut = false;
  /** The plugin keeps running although its signal has fired. */
  ignoresSignal = false;
  /** Calls that were still pending when the plugin's function returned. */
  readonly unawaited: CapabilityCall[] = [];
  readonly #options: RecorderOptions;
  readonly #controller = new AbortController();
  readonly #resolved: ResolvedNames;
  /** The connections that the call has opened, including those that an abort has kept from the plugin. */
  readonly #connections: unknown[] = [];
  #hasReturned = false;
  /**
   * Whether an error, a fault or the deadline has ended the function. Its other branches may then still run, as in
   * `Promise.all`. A node refuses their requests, so they do not count as unawaited work.
   */
  #wasCutShort = false;
  #afterSignal = 0;
  #sinceSleep = 0;

  constructor(options: RecorderOptions) {
    this.#options = options;
    // Each pending capability call listens.
    setMaxListeners(0, this.signal);
    this.#resolved = resolvedByPlugin.get(options.permissions) ?? new ResolvedNames();
    resolvedByPlugin.set(options.permissions, this.#resolved);
    this.clock = new CallClock(options.limitMs, options.advanceTime);
    if (options.aborted === true) this.abort("The call was aborted.");
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * Changes whenever the plugin makes a call or gets a reply. Its whole part counts the calls, and its fraction the
   * replies to the recent ones.
   */
  get progress(): number {
    return (
      this.requests.length +
      this.requests.slice(-RECENT_CALLS).filter(({ reply }) => reply !== undefined).length / (RECENT_CALLS + 1)
    );
  }

  abort(why: string): void {
    this.#controller.abort(new Error(why));
  }

  finish(hasFailed: boolean): void {
    if (this.#hasReturned) return;

    this.#hasReturned = true;
    this.#wasCutShort = hasFailed || this.signal.aborted || this.requests.some(({ isFaulted }) => isFaulted);
  }

  /** As on a node, the connections of a call end with it. */
  closeConnections(): void {
    for (const opening of this.#connections.splice(0))
      Promise.resolve(opening)
        .then((connection) => Object(connection).close())
        .catch(() => undefined);
  }

  /** Wraps the fake world's context so that every capability call passes through this recorder. */
  context<Context extends DollarContext>(world: Context): Context {
    const inner: unknown = Reflect.get(world, "signal");
    if (inner instanceof AbortSignal)
      inner.addEventListener("abort", () => this.#controller.abort(inner.reason), { once: true });
    const overrides: Record<string, unknown> = {
      signal: this.signal,
      params: Object.freeze(Reflect.get(world, "params")),
    };
    const intercepted = interceptContext(world, overrides, (name, args, send) => {
      const request: CapabilityCall = { name, args, trace: new Error(name) };
      if (!SYNCHRONOUS.test(name)) return this.#perform(request, send);
      if (name.startsWith("log.")) this.#checkSecrets(request, "log");
      return name === "remainingMs" && this.#options.isTimed ? this.clock.remainingMs : send(args);
    });
    // The world's own `$` would bypass the interception. A denial needs no `fail`: it is a finding already.
    overrides["$"] = createDollar(intercepted, () => undefined);
    return intercepted;
  }

  async #perform(request: CapabilityCall, send: Send): Promise<unknown> {
    if (this.#hasReturned && !this.#wasCutShort)
      this.#addViolation(
        "awaits-its-work",
        `\`${formatCall(request)}\` began after the function had returned`,
        request,
      );

    const at = this.requests.push(request) - 1;
    this.#check(request);
    // Once the plugin makes a request, the thread pool has finished the work that prepared it, such as a signature.
    if (request.name !== "sleep" && !this.#options.isTimed) this.clock.noteThreadPool(false);
    await nextTurn();

    if (this.signal.aborted) {
      this.#afterSignal += 1;
      this.ignoresSignal ||= this.#afterSignal > MAX_CALLS_AFTER_SIGNAL;
      // Suspends the endless loop permanently.
      if (this.ignoresSignal) return await new Promise(() => undefined);
    }
    this.signal.throwIfAborted();
    if (this.#hasReturned) {
      this.unawaited.push(request);
      return await new Promise(() => undefined);
    }

    const fault = this.#options.fault?.(at, request, this.clock.remainingMs);
    // Tampering may leave a reply as it is, so exchange.ts decides whether it counts as a fault.
    const applied = fault === "refuse" ? refusalOf(request) : fault;
    if (applied !== undefined && !isTampering(applied)) request.isFaulted = true;
    try {
      request.result = await this.#applyFault(applied, request, send);
      return request.result;
    } catch (error) {
      request.error = error;
      throw error;
    }
  }

  async #applyFault(fault: Fault, request: CapabilityCall, send: Send): Promise<unknown> {
    const wait = async (ms: number): Promise<void> => void (await this.#unlessAborted(this.clock.wait(ms)));
    if (typeof fault === "object" && "instead" in fault) return fault.instead;
    if (typeof fault === "object" && "error" in fault) throw fault.error;
    if (typeof fault === "object" && "takesMs" in fault) await wait(fault.takesMs);

    this.#sinceSleep = request.name === "sleep" && Number(request.args[0]) > 0 ? 0 : this.#sinceSleep + 1;
    if (this.#sinceSleep > FREE_CALLS) await wait(BUSY_LOOP_CALL_MS);
    if (fault === "cut before") this.abort("The deadline has passed.");
    this.signal.throwIfAborted();

    const forward = async (args: readonly unknown[]): Promise<unknown> => {
      // On the call's clock, concurrent waits overlap as in a cluster.
      if (request.name === "sleep") return await this.clock.wait(Number(args[0]), !this.#options.isTimed);
      if (request.name.startsWith("state.")) return accessState(this.#options.state, request.name, request.args);

      const sent = send(args);
      if (CONNECTS.has(request.name)) this.#connections.push(sent);
      return await sent;
    };
    const tampering = isTampering(fault) ? fault : undefined;
    const result = await this.#unlessAborted(perform({ call: request, tampering, send: forward, wait }));

    if (fault === "cut after") {
      await finishProgram(result);
      this.abort("The deadline has passed.");
    }
    this.signal.throwIfAborted();

    if (request.name.startsWith("dns.")) {
      const [name, , options] = request.args;
      for (const address of addressesIn(result, Object(options))) this.#resolved.add(String(name), address);
    }
    return result;
  }

  /** As on the host, a capability call rejects when the signal fires. */
  async #unlessAborted(work: unknown): Promise<unknown> {
    let onAbort = (): void => undefined;
    const aborted = new Promise<never>((_, reject) => {
      onAbort = () => reject(this.signal.reason);
      if (this.signal.aborted) onAbort();
      this.signal.addEventListener("abort", onAbort, { once: true });
    });
    try {
      return await Promise.race([work, aborted]);
    } finally {
      this.signal.removeEventListener("abort", onAbort);
    }
  }

  #check(request: CapabilityCall): void {
    const [capability = ""] = request.name.split(".");
    if (UNRESTRICTED.includes(capability)) return;
    const missing = missingPermission(request, this.#options.permissions, this.#options.values, this.#resolved);
    if (missing !== undefined) {
      if (!isLibraryRead(request))
        this.#addViolation("declares-what-it-uses", `\`${formatCall(request)}\`: ${missing}`, request);
      throw new AgentError("privileges", `${formatCall(request)} is denied: ${missing}.`, { denied: true });
    }
    if (argvOf(request).length > 0) this.#checkSecrets(request, "arguments");
    if (request.name === "attributes.set") this.#checkSecrets(request, "attributes");
    if (request.name === "record.replace") this.#checkSecrets(request, "value");
  }

  #checkSecrets(request: CapabilityCall, where: "log" | "arguments" | "attributes" | "value"): void {
    const shown = (where === "arguments" ? argvOf(request) : request.args.slice(0, 2).flat()).join(" ");
    if (this.#options.secrets.some((secret) => shown.includes(secret)))
      this.#addViolation(
        "keeps-secrets",
        `\`${request.name}\` has the value of a secret parameter in its ${where}`,
        request,
      );
  }

  #addViolation(rule: string, seen: string, { trace }: CapabilityCall): void {
    this.violations.push(new Violation(rule, seen, trace));
  }
}

/** A stack frame in a package other than Systole and its runtime dependencies. */
const LIBRARY_FRAME = /\/node_modules\/(?!systole\/|zx\/|tsx\/)(?!.*\/node_modules\/)/;

/**
 * Whether a library reads a file. A denial is then no violation: libraries probe for optional files, as the AWS SDK
 * does for ~/.aws/config, and continue without them. If a library needs the file, the call fails anyway.
 */
function isLibraryRead({ name, trace }: CapabilityCall): boolean {
  return /^fs\.(read|stat|list)/.test(name) && LIBRARY_FRAME.test(trace.stack ?? "");
}

function isTampering(fault: Fault): fault is Tampering {
  if (typeof fault !== "object") return fault === "hang" || fault === "pieces";
  return "reply" in fault || "rewrite" in fault || "delayMs" in fault;
}

/** Programs whose exit code 1 means "no" or "none". They fail with another code. */
const EXIT_1_IS_RESULT = /^([ef]?grep|pgrep|pkill|pidof|test|\[|cmp|diff|findmnt|mountpoint)$/;

/** A command failure, with an exit code that no program uses as a result. */
export const COMMAND_FAULT: Fault = { reply: { code: 125, text: "", stderr: "Permission denied" } };

function refusalOf(request: CapabilityCall): Fault {
  const channel = channelOf(request);
  if (channel === "http") return { reply: { code: 403, text: "Forbidden" } };
  if (channel !== "command")
    return { error: new AgentError("generic", `${request.name} failed: Permission denied`, { systemCode: "EACCES" }) };
  return EXIT_1_IS_RESULT.test(programOf(request))
    ? COMMAND_FAULT
    : { reply: { code: 1, text: "", stderr: "Permission denied" } };
}
