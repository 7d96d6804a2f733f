// Wraps the functions of a plugin so that the standard APIs (`fetch`, `node:fs`, ...) find the `ctx` of the call that
// uses them. Each invocation runs within a `Call` (call.ts).

import { AgentError, isAgentError } from "../mod.ts";
import { Call, type StandardContext } from "./call.ts";

/** Creates `ctx.$`. Bundled only with plugins that use it. */
type DollarFactory = (context: StandardContext, fail: (error: unknown) => void) => unknown;

interface Binding {
  /** A transport's call continues after `open` has returned, until its signal fires. */
  readonly outlivesResult: boolean;
  readonly createDollar: DollarFactory | undefined;
}

/** Lets the conformance kit find the original function behind a wrapper. */
const WRAPPED = Symbol.for("systole.wrapped");
/** How deep a definition nests its functions: as deep as `actions.NAME.run`. */
const FUNCTION_DEPTH = 3;
/** How far a chain of causes is searched for a denial. */
const CAUSE_DEPTH = 8;

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function isContext(value: unknown): value is StandardContext {
  return isRecord(value) && "params" in value && typeof value["remainingMs"] === "function";
}

/** Binds the functions of a plugin. Any other value is returned unchanged, for the loader to refuse. */
export function bindCalls(plugin: unknown, createDollar?: DollarFactory): unknown {
  if (!isRecord(plugin) || !isRecord(plugin["spec"])) return plugin;
  const binding = { outlivesResult: plugin["kind"] === "transport", createDollar };
  return { ...plugin, spec: bindGroup(plugin["spec"], binding, FUNCTION_DEPTH) };
}

function bindGroup(group: Record<string, unknown>, binding: Binding, depth: number): Record<string, unknown> {
  // The copy keeps members with a symbol as their key, such as the declarations of a daemon.
  const bound = { ...group };
  for (const [name, member] of Object.entries(group)) {
    if (typeof member === "function") {
      const invoke = (args: readonly unknown[]): unknown => Reflect.apply(member, group, args);
      bound[name] = Object.assign((...args: unknown[]) => perform(invoke, args, binding), { [WRAPPED]: member });
    } else if (depth > 1 && name !== "parameters" && isRecord(member)) {
      bound[name] = bindGroup(member, binding, depth - 1);
    }
  }
  return bound;
}

/**
 * Invokes a plugin function within a new Call. The first of these settles the result: the function settles, and its
 * pending writes are done; a standard API fails the call; or the signal fires after a standard API was used. The call
 * ends then, except after a transport's successful `open`, whose call lasts until its signal fires.
 */
function perform(invoke: (args: readonly unknown[]) => unknown, args: readonly unknown[], binding: Binding): unknown {
  const context = args.findLast(isContext);
  if (context === undefined) return invoke(args);

  const { signal } = context;
  return new Promise((resolve, reject) => {
    let settled = false;
    const settle = (finish: () => void, keepsCall = false): void => {
      if (settled) return;
      settled = true;
      if (!keepsCall) call.end();
      finish();
    };

    const call: Call = new Call(context, (error) => {
      if (settled) context.log.warn(`Uncaught error after the call had returned: ${textOf(error)}`);
      settle(() => reject(explained(error, call)));
    });

    const onAbort = (): void => {
      // Reject now: the call's sockets and timers end without an event, so the function may never return by itself.
      if (call.usedStandardApi) settle(() => reject(explained(signal.reason, call)));
      call.end();
    };
    signal.addEventListener("abort", onAbort, { once: true });
    call.onEnd(() => signal.removeEventListener("abort", onAbort));

    const outlivesResult = binding.outlivesResult;
    const given = args.map((argument) => (argument === context ? withDollar(call, binding.createDollar) : argument));
    call
      .run(async () => {
        const result = await invoke(given);
        await call.idle();
        return result;
      })
      .then(
        (result) => settle(() => resolve(outlivesResult ? boundTo(call, result) : result), outlivesResult),
        (error: unknown) => settle(() => reject(explained(error, call))),
      );
  });
}

/**
 * Makes the methods of a transport's connection run within the call of `open`. The node invokes them later, from
 * outside of that call.
 */
function boundTo(call: Call, connection: unknown): unknown {
  if (!isRecord(connection)) return connection;
  const get = (_: object, key: PropertyKey): unknown => {
    const member: unknown = Reflect.get(connection, key);
    if (typeof member !== "function") return member;
    return (...args: unknown[]) => call.run(() => Reflect.apply(member, connection, args));
  };
  return new Proxy({}, { get });
}

/** Adds `$` to the context. It is created at its first use. */
function withDollar(call: Call, createDollar: DollarFactory | undefined): object {
  if (createDollar === undefined) return call.context;
  let dollar: unknown;
  const get = (): unknown => {
    dollar ??= createDollar(call.use().context, (error) => call.fail(error));
    return dollar;
  };
  return Object.defineProperty({ ...call.context }, "$", { get, enumerable: true });
}

function textOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/**
 * The error with which the call fails. If a library has wrapped or replaced a permission denial, the message gets the
 * denial's text, which names the permission to add.
 */
function explained(error: unknown, call: Call): unknown {
  try {
    return withDenial(error, call);
  } catch {
    // Inspecting a thrown value can throw again, and the call must still end.
    return error;
  }
}

function withDenial(error: unknown, call: Call): unknown {
  if (isAgentError(error) || !(error instanceof Error)) return error;
  const wrapped = denialIn(error);
  const denial = wrapped ?? call.denial;
  if (denial === undefined) return error;
  const message = error.message.includes(denial) ? error.message : `${error.message} (after a denial: ${denial})`;
  // Only a denial in the chain of causes decides the code. Another denial earlier in the call may have been harmless.
  const result = new AgentError(wrapped === undefined ? "generic" : "privileges", message, {
    cause: error,
    denied: wrapped !== undefined,
  });
  if (error.stack !== undefined) result.stack = error.stack;
  return result;
}

function denialIn(error: Error): string | undefined {
  let cause = error.cause;
  for (let depth = 0; depth < CAUSE_DEPTH && cause instanceof Error; depth += 1) {
    if (isAgentError(cause) && cause.denied === true) return cause.message;
    cause = cause.cause;
  }
  return undefined;
}
