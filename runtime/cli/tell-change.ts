// The end of most commands that change something: say what came of it, and with --wait, what the cluster has made of it.

import type { ApiClient } from "../api/client.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { EditResult } from "../model/edits/plan.ts";
import type { CliIo } from "./io.ts";
import { authorOf, type ChangeOptions, type Check, changeCib, preview, queryCib, tell, withClient } from "./session.ts";

/** Changes, and prints what came of it. `check` may add to the warnings. */
export async function changeAndTell(
  io: CliIo,
  options: ChangeOptions,
  make: (cib: Element, client: ApiClient) => EditResult,
  check?: (client: ApiClient, warnings: string[]) => Check,
): Promise<void> {
  await withClient(io, options, async (client) => {
    const makeHere = (cib: Element): EditResult => make(cib, client);
    const warnings: string[] = [];
    if (options.plan) return preview(io, options, client, makeHere, check?.(client, warnings), warnings);
    const { done, changed } = await changeCib(client, authorOf(io, options), makeHere, check?.(client, warnings));
    await tellAndWait(io, options, client, {
      data: warnings.length === 0 ? done : { ...done, warnings },
      lines: [...warnings, done.summary, ...done.notes],
      changed,
    });
  });
}

/** What came of a change, as data and for people. */
interface Told {
  readonly data: object;
  readonly lines: readonly string[];
  /** The CIB as the change has left it; absent when nothing had to change. */
  readonly changed?: Element | undefined;
}

/** Prints what came of a change. With --wait, it returns when the cluster has done what follows. */
export async function tellAndWait(io: CliIo, options: ChangeOptions, client: ApiClient, told: Told): Promise<void> {
  const text = told.lines.join("\n");
  if (!options.wait) return tell(io, options, told.data, text);
  if (!options.json) io.out(`${text}\n`);
  // The scheduler is large.
  const { awaitRest } = await import("./commands/rest-wait.ts");
  const now = await awaitRest(io, options, client, told.changed ?? (await queryCib(client)).cib);
  tell(io, options, { ...told.data, now }, now);
}
