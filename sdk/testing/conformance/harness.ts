// Base harness of the conformance scenarios: one plugin with its fake world and its `ctx.state`.

import type { TObject } from "typebox";
import type { Permissions } from "../../permissions.ts";
import type { FakeContext, FakeWorld } from "../fakes.ts";
import { callPlugin, type Ended } from "./caller.ts";
import { type Deed, spellDeed } from "./capability-call.ts";
import { Broken, type Work } from "./finding.ts";
import type { Fate, FateOf } from "./recorded-context.ts";

export type Given = Readonly<Record<string, unknown>>;
export type KitContext = FakeContext<Given>;

/** The common part of all plugin definitions. */
export interface AnySpec {
  readonly name: string;
  readonly parameters: TObject;
  readonly permissions?: Permissions;
}

export interface CallOptions {
  readonly fate?: FateOf;
  /** Runs the call in virtual time, with this timeout. */
  readonly timeoutMs?: number;
  /** The kit has invented parameters or replies, so only the result counts. Denials and the form of errors are ignored. */
  readonly isTrial?: boolean;
  /** Calls another instance on the same machine. */
  readonly instance?: { readonly resource: string; readonly state: Map<string, string> };
  readonly aborted?: boolean;
  readonly params?: Given;
  /** Overrides the values of placeholders in permissions. */
  readonly placeholders?: Given;
  /** Overrides the fake world of the harness. */
  readonly world?: FakeWorld;
}

/** A shorter string would match by chance. */
const SHORTEST_SECRET = 4;

export function isSecret(schema: unknown): boolean {
  return typeof schema === "object" && schema !== null && Reflect.get(schema, "systole") === "secret";
}

/** Secret values, also in base64 as in HTTP headers. */
function secretsIn({ parameters }: AnySpec, given: Given): string[] {
  const values = Object.entries(parameters.properties)
    .filter(([, schema]) => isSecret(schema))
    .map(([name]) => String(given[name] ?? ""))
    .filter((value) => value.length >= SHORTEST_SECRET);
  return values.flatMap((value) => [value, Buffer.from(value).toString("base64")]);
}

export function saidBy(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Rejects errors without a message, and programming errors of the plugin. */
function checkError(name: string, work: Work, error: unknown): void {
  const trace = error instanceof Error ? { trace: error, work } : { work };
  if (error instanceof TypeError && /read.only|not extensible|Cannot delete/.test(error.message))
    throw new Broken("keeps-parameters", `\`${name}\` failed: ${error.message}`, trace);
  if (!(error instanceof Error) || error.message.trim() === "")
    throw new Broken("says-what-is-wrong", `\`${name}\` threw ${JSON.stringify(saidBy(error))}`, trace);
  // The standard `fetch` reports a network error as a TypeError with a cause.
  if ((error instanceof TypeError && error.cause === undefined) || error instanceof ReferenceError)
    throw new Broken("says-what-is-wrong", `\`${name}\` threw ${error.name}: ${error.message}`, trace);
}

/** Uses a separate context, so that the call's own deadline is not affected. */
async function passTime(world: FakeWorld, ms: number): Promise<void> {
  await world
    .context({})
    .sleep(ms)
    .catch(() => undefined);
}

export class Bench {
  readonly world: FakeWorld;
  readonly params: Given;
  /** `ctx.state`, which outlives the plugin's process. */
  readonly state: Map<string, string>;
  readonly #spec: AnySpec;
  /** Additional placeholder values. */
  readonly #named: Given;
  /** A capability call that was still pending when the last mutating function returned. */
  #unawaited: { readonly name: string; readonly deed: Deed } | undefined;

  constructor(spec: AnySpec, world: FakeWorld, params: Given, state = new Map<string, string>(), named: Given = {}) {
    this.#named = named;
    this.#spec = spec;
    this.world = world;
    this.params = params;
    this.state = state;
  }

  /** Throws Violation if the call breaks a rule of CALL_RULES. */
  async call(
    name: string,
    work: Work,
    invoke: (ctx: KitContext) => unknown,
    options: CallOptions = {},
  ): Promise<Ended> {
    const params = { ...(options.params ?? this.params) };
    const { world = this.world, instance, timeoutMs, fate, aborted, isTrial } = options;
    const own = world.context(params);
    const context = instance === undefined ? own : { ...own, resource: instance.resource };
    const ended = await callPlugin(
      name,
      work,
      context,
      {
        permissions: this.#spec.permissions ?? {},
        values: { ...params, ...options.placeholders, ...this.#named, node: context.node, resource: context.resource },
        secrets: secretsIn(this.#spec, params),
        state: instance?.state ?? this.state,
        limitMs: timeoutMs ?? context.remainingMs(),
        isTimed: timeoutMs !== undefined,
        passTime: (ms) => passTime(world, ms),
        fate,
        aborted,
        isTrial,
      },
      invoke,
    );
    const { outcome, call } = ended;
    const [deed] = call.unawaited;
    // Read-only calls keep the pending work of the previous call on record.
    if (name !== "monitor" && name !== "power") this.#unawaited = deed === undefined ? undefined : { name, deed };
    if ("error" in outcome && !call.signal.aborted && isTrial !== true) checkError(name, work, outcome.error);
    return ended;
  }

  /** Asserts that the function succeeds, and returns its result. */
  async succeeds(
    rule: string,
    when: string,
    name: string,
    work: Work,
    invoke: (ctx: KitContext) => unknown,
    options?: CallOptions,
  ): Promise<unknown> {
    const { outcome, call } = await this.call(name, work, invoke, options);
    if (!("error" in outcome)) return outcome.answer;
    const trace = call.deeds.at(-1)?.trace;
    throw new Broken(rule, `\`${name}\` failed${when}: ${saidBy(outcome.error)}`, {
      ...(trace === undefined ? {} : { trace }),
      work,
    });
  }

  /** Builds the violation for a wrong state. If the last call left work unawaited, that is blamed instead. */
  missed(rule: string, seen: string, where: { readonly trace?: Error; readonly work?: Work }): Broken {
    if (this.#unawaited === undefined) return new Broken(rule, seen, where);
    const { name, deed } = this.#unawaited;
    return new Broken("awaits-its-work", `\`${name}\` returned before \`${spellDeed(deed)}\` was done. Then ${seen}`, {
      trace: deed.trace,
    });
  }
}

/** Runs a function once per capability call that it makes, and injects the fault into that call. */
export async function forEachDeed(
  fate: Exclude<Fate, undefined> | ((deed: Deed) => Fate),
  attempt: (fateOf: (at: number, deed: Deed) => Fate) => Promise<Ended>,
): Promise<void> {
  for (let target = 0; target < MAXIMUM_DEEDS; target += 1) {
    const fateOf = (deed: Deed): Fate => (typeof fate === "function" ? fate(deed) : fate);
    const { call } = await attempt((at, deed) => (at === target ? fateOf(deed) : undefined));
    if (call.deeds.length <= target) return;
  }
}

/** A polling function repeats itself after this many calls. */
const MAXIMUM_DEEDS = 12;
