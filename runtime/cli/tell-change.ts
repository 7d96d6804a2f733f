// The end of most commands that change something: say what came of it, and with --wait, what the cluster has made of it.

import { deferredRestarts } from "../client/change/deferred-restarts.ts";
import type { ApiClient } from "../client/connection.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { EditResult } from "../model/edits/plan.ts";
import type { CliIo } from "./io.ts";
import { authorOf, type ChangeOptions, type Check, changeCib, preview, queryCib, tell, withClient } from "./session.ts";
import type { Goal } from "./wait/goal.ts";

/** Changes, and prints what came of it. `check` may add to the warnings. `goal`: what --wait requires besides what follows from the change. */
export async function changeAndTell(
  io: CliIo,
  options: ChangeOptions,
  make: (cib: Element, client: ApiClient) => EditResult,
  check?: (client: ApiClient, warnings: string[]) => Check,
  goal?: (cib: Element, client: ApiClient) => Goal | undefined,
): Promise<void> {
  await withClient(io, options, async (client) => {
    const makeHere = (cib: Element): EditResult => make(cib, client);
    const warnings: string[] = [];
    if (options.plan) return preview(io, options, client, makeHere, check?.(client, warnings), warnings);
    const { done, before, changed } = await changeCib(
      client,
      authorOf(io, options),
      makeHere,
      check?.(client, warnings),
    );
    await tellAndWait(io, options, client, {
      data: warnings.length === 0 ? done : { ...done, warnings },
      lines: [...warnings, done.summary, ...done.notes],
      before,
      changed,
      goal: goal?.(changed, client),
    });
  });
}

/** What came of a change, as data and for people. */
interface Told {
  readonly data: object;
  readonly lines: readonly string[];
  /** The CIB without the change and with it; absent when nothing had to change. */
  readonly before?: Element;
  readonly changed?: Element | undefined;
  readonly goal?: Goal | undefined;
}

/** Prints what came of a change. With --wait, it returns when the cluster has done what follows. */
export async function tellAndWait(io: CliIo, options: ChangeOptions, client: ApiClient, told: Told): Promise<void> {
  const { data, lines, before, changed, goal = { kind: "settled" } } = told;
  if (!options.wait) {
    const deferred = before && changed ? deferredRestarts(before, changed).map(({ text }) => text) : [];
    return tell(io, options, deferred.length === 0 ? data : { ...data, deferred }, [...lines, ...deferred].join("\n"));
  }
  if (!options.json) io.out(`${lines.join("\n")}\n`);
  // The scheduler is large.
  const { awaitGoal } = await import("./wait/await-goal.ts");
  const cib = changed ?? (await queryCib(client)).cib;
  const now = await awaitGoal(io, options, client, { before: before ?? cib, changed: cib }, goal);
  tell(io, options, { ...data, now }, now);
}
