// Where one plugin stands during a scenario: its world, what it remembers, and how its functions are called there.

import type { TObject } from "typebox";
import type { Permissions } from "../../permissions.ts";
import type { FakeContext, FakeWorld } from "../fakes.ts";
import { callPlugin, type Ended } from "./caller.ts";
import { type Deed, spellDeed } from "./capability-call.ts";
import { Broken, type Work } from "./finding.ts";
import type { Fate, FateOf } from "./recorded-context.ts";

/** Parameters as the plugin gets them. */
export type Given = Readonly<Record<string, unknown>>;
/** What every function gets in a kit. */
export type KitContext = FakeContext<Given>;

/** What is common to the definitions of all kinds. */
export interface AnySpec {
  readonly name: string;
  readonly parameters: TObject;
  readonly permissions?: Permissions;
}

/** How a function is called, if not as usual. */
export interface CallOptions {
  readonly fate?: FateOf;
  /** Runs the call on virtual time, with this timeout. */
  readonly timeoutMs?: number;
  /** The kit has invented parameters or replies, so only the answer counts: not what is denied on the way, nor how the call fails. */
  readonly isTrial?: boolean;
  /** Another instance on the same machine: its name, and what its `ctx.state` holds. */
  readonly instance?: { readonly resource: string; readonly state: Map<string, string> };
  readonly aborted?: boolean;
  readonly params?: Given;
  /** What placeholders in permissions stand for, if not for these parameters alone. */
  readonly placeholders?: Given;
  /** Another world than the bench's. */
  readonly world?: FakeWorld;
}

/** A text shorter than this is found everywhere. */
const SHORTEST_SECRET = 4;

export function isSecret(schema: unknown): boolean {
  return typeof schema === "object" && schema !== null && Reflect.get(schema, "systole") === "secret";
}

/** Values that may not show, also as they stand in headers. */
function secretsIn({ parameters }: AnySpec, given: Given): string[] {
  const values = Object.entries(parameters.properties)
    .filter(([, schema]) => isSecret(schema))
    .map(([name]) => String(given[name] ?? ""))
    .filter((value) => value.length >= SHORTEST_SECRET);
  return values.flatMap((value) => [value, Buffer.from(value).toString("base64")]);
}

/** The message of whatever was thrown. */
export function saidBy(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** What a plugin may not throw: nothing that people can read, or a mistake of its own. */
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

/** A context of its own: only that one's deadline can pass. */
async function passTime(world: FakeWorld, ms: number): Promise<void> {
  await world
    .context({})
    .sleep(ms)
    .catch(() => undefined);
}

/** One world, and one plugin in it. */
export class Bench {
  readonly world: FakeWorld;
  readonly params: Given;
  /** What `ctx.state` holds: it outlives the plugin's process. */
  readonly state: Map<string, string>;
  readonly #spec: AnySpec;
  /** What placeholders in permissions stand for, besides parameters, node and resource. */
  readonly #named: Given;
  /** Of the last call that was to change something: it was begun, and not done when the function returned. */
  #unawaited: { readonly name: string; readonly deed: Deed } | undefined;

  constructor(spec: AnySpec, world: FakeWorld, params: Given, state = new Map<string, string>(), named: Given = {}) {
    this.#named = named;
    this.#spec = spec;
    this.world = world;
    this.params = params;
    this.state = state;
  }

  /** Calls a function, and tells how that ended. Throws Broken for what no call may do. */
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
    // A look at what came of the last call does not change what that one left behind.
    if (name !== "monitor" && name !== "power") this.#unawaited = deed === undefined ? undefined : { name, deed };
    if ("error" in outcome && !call.signal.aborted && isTrial !== true) checkError(name, work, outcome.error);
    return ended;
  }

  /** The function must succeed; what it answers. */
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

  /** Something is not as it should be after a call: perhaps because that call did not wait for what it had begun. */
  missed(rule: string, seen: string, where: { readonly trace?: Error; readonly work?: Work }): Broken {
    if (this.#unawaited === undefined) return new Broken(rule, seen, where);
    const { name, deed } = this.#unawaited;
    return new Broken("awaits-its-work", `\`${name}\` returned before \`${spellDeed(deed)}\` was done. Then ${seen}`, {
      trace: deed.trace,
    });
  }
}

/** Calls a function once for each of its deeds, with that one's fate changed; ends when the function has no more. */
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

/** A function that asks again and again does the same from some point on. */
const MAXIMUM_DEEDS = 12;
