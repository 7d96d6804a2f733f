// Base harness of the conformance scenarios: it calls the functions of one plugin, with a fake world (../fakes.ts) as
// the machine and a `ctx.state` that lasts across calls.

import type { TObject } from "typebox";
import { withFormerNames } from "../../parameters.ts";
import type { Permissions } from "../../permissions.ts";
import type { FakeContext, FakeWorld } from "../fakes.ts";
import { type CallResult, callPlugin } from "./caller.ts";
import { type CapabilityCall, formatCall } from "./capability-call.ts";
import { recordEvidence } from "./evidence.ts";
import { type PluginFunction, Violation } from "./finding.ts";
import type { Fault, FaultInjector } from "./recorded-context.ts";

export type ParameterValues = Readonly<Record<string, unknown>>;
export type KitContext = FakeContext<ParameterValues>;

/** The common part of all plugin definitions. */
export interface AnySpec {
  readonly name: string;
  readonly parameters: TObject;
  readonly permissions?: Permissions;
}

export interface CallOptions {
  readonly fault?: FaultInjector;
  /** Runs the call in virtual time, with this timeout. */
  readonly timeoutMs?: number;
  /**
   * The kit has invented parameters or replies, so only the result counts. Denials and the form of errors are ignored.
   */
  readonly isTrial?: boolean;
  /** Calls another instance on the same machine. */
  readonly instance?: { readonly resource: string; readonly state: Map<string, string> };
  /** Starts the call with a signal that has already fired. */
  readonly aborted?: boolean;
  readonly params?: ParameterValues;
  /** Overrides the values of placeholders in permissions. */
  readonly placeholders?: ParameterValues;
  /** Overrides the fake world of the harness. */
  readonly world?: FakeWorld;
}

/** The shortest secret to look for in requests. A shorter string would match by chance. */
const MIN_SECRET_LENGTH = 4;

export function isSecret(schema: unknown): boolean {
  return typeof schema === "object" && schema !== null && Reflect.get(schema, "systole") === "secret";
}

/** Secret values, also in base64 as in HTTP headers. */
function secretsIn({ parameters }: AnySpec, given: ParameterValues): string[] {
  const values = Object.entries(parameters.properties)
    .filter(([, schema]) => isSecret(schema))
    .map(([name]) => String(given[name] ?? ""))
    .filter((value) => value.length >= MIN_SECRET_LENGTH);
  return values.flatMap((value) => [value, Buffer.from(value).toString("base64")]);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Throws Violation for an error without a message, and for a programming error of the plugin. */
function checkError(name: string, work: PluginFunction, error: unknown): void {
  recordEvidence("says-what-is-wrong");
  const trace = error instanceof Error ? error : undefined;
  if (error instanceof TypeError && /read.only|not extensible|Cannot delete/.test(error.message))
    throw new Violation("keeps-parameters", `\`${name}\` failed: ${error.message}`, trace, work);
  if (!(error instanceof Error) || error.message.trim() === "")
    throw new Violation("says-what-is-wrong", `\`${name}\` threw ${JSON.stringify(messageOf(error))}`, trace, work);
  // The standard `fetch` reports a network error as a TypeError with a cause.
  if ((error instanceof TypeError && error.cause === undefined) || error instanceof ReferenceError)
    throw new Violation("says-what-is-wrong", `\`${name}\` threw ${error.name}: ${error.message}`, trace, work);
}

/**
 * Advances the fake world's clock. Uses a separate context, so that the deadline of the running call is not affected.
 */
export async function advanceTime(world: FakeWorld, ms: number): Promise<void> {
  await world
    .context({})
    .sleep(ms)
    .catch(() => undefined);
}

export class Harness {
  readonly world: FakeWorld;
  readonly params: ParameterValues;
  /** `ctx.state`, which outlives the plugin's process. */
  readonly state: Map<string, string>;
  readonly #spec: AnySpec;
  /** Additional placeholder values. */
  readonly #placeholders: ParameterValues;
  /** A capability call that was still pending when the last mutating function returned. */
  #unawaited: { readonly name: string; readonly request: CapabilityCall } | undefined;

  constructor(
    spec: AnySpec,
    world: FakeWorld,
    params: ParameterValues,
    state = new Map<string, string>(),
    named: ParameterValues = {},
  ) {
    this.#placeholders = named;
    this.#spec = spec;
    this.world = world;
    this.params = params;
    this.state = state;
  }

  /**
   * Calls a plugin function through `invoke`. `name` and `work` are its name and the function itself, for findings.
   * Throws Violation if the call breaks a rule of CALL_RULES.
   */
  async call(
    name: string,
    work: PluginFunction,
    invoke: (ctx: KitContext) => unknown,
    options: CallOptions = {},
  ): Promise<CallResult> {
    const params = { ...(options.params ?? this.params) };
    const { world = this.world, instance, timeoutMs, fault, aborted, isTrial } = options;
    const ofWorld = world.context(params);
    const context = instance === undefined ? ofWorld : { ...ofWorld, resource: instance.resource };
    const result = await callPlugin(
      name,
      work,
      context,
      {
        permissions: this.#spec.permissions ?? {},
        values: {
          ...withFormerNames(this.#spec.parameters, { ...params, ...options.placeholders }),
          ...this.#placeholders,
          node: context.node,
          resource: context.resource,
        },
        secrets: secretsIn(this.#spec, params),
        state: instance?.state ?? this.state,
        limitMs: timeoutMs ?? context.remainingMs(),
        isTimed: timeoutMs !== undefined,
        advanceTime: (ms) => advanceTime(world, ms),
        fault,
        aborted,
        isTrial,
      },
      invoke,
    );

    const { outcome, call } = result;
    const [request] = call.unawaited;
    // Read-only calls keep the pending work of the previous call on record.
    if (name !== "monitor" && name !== "power") this.#unawaited = request === undefined ? undefined : { name, request };
    if ("error" in outcome && !call.signal.aborted && isTrial !== true) checkError(name, work, outcome.error);
    return result;
  }

  /** Asserts that the function succeeds, and returns its result. */
  async expectSuccess(
    rule: string,
    when: string,
    name: string,
    work: PluginFunction,
    invoke: (ctx: KitContext) => unknown,
  ): Promise<unknown> {
    const { outcome, call } = await this.call(name, work, invoke);
    if (!("error" in outcome)) return outcome.answer;
    const trace = call.requests.at(-1)?.trace;
    throw new Violation(rule, `\`${name}\` failed${when}: ${messageOf(outcome.error)}`, trace, work);
  }

  /** Builds the violation for a wrong state. If the last call left work unawaited, that is blamed instead. */
  violation(rule: string, seen: string, work: PluginFunction): Violation {
    if (this.#unawaited === undefined) return new Violation(rule, seen, work);
    const { name, request } = this.#unawaited;
    return new Violation(
      "awaits-its-work",
      `\`${name}\` returned before \`${formatCall(request)}\` was done. Then ${seen}`,
      request.trace,
    );
  }
}

/**
 * Repeats a call once per request that it makes, with the fault in that request. Yields each outcome with the request,
 * and with the subject that `prepare` has made for it.
 */
export async function* withEachFault<Subject>(
  fault: Fault | ((request: CapabilityCall) => Fault),
  prepare: () => Subject | Promise<Subject>,
  attempt: (subject: Subject, fault: FaultInjector) => Promise<CallResult>,
): AsyncIterable<CallResult & { readonly subject: Subject; readonly request: CapabilityCall }> {
  const faultOf = typeof fault === "function" ? fault : () => fault;
  for (let position = 0; position < MAX_INJECTIONS; position += 1) {
    const subject = await prepare();
    const result = await attempt(subject, (at, request) => (at === position ? faultOf(request) : undefined));
    const request = result.call.requests[position];
    if (request === undefined) return;
    yield { ...result, subject, request };
  }
}

/** Only this many requests of a call get a fault. A function that makes more is polling, and repeats itself. */
const MAX_INJECTIONS = 12;
