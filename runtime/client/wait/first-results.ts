// Waits for the first results of a check, such as a ping, before a rule tests them. Without them, the rule would stop
// the resource that it is meant to protect.

import type { Element } from "../../kernel/cib/element.ts";
import { attributesSetBy, pendingAttributes } from "../../model/pending-attributes.ts";
import { refused } from "../../os/errors.ts";
import type { WaitOptions } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { watch } from "../watch.ts";
import { snapshotOf } from "./snapshot.ts";

/** The advised start timeout of the ping agent, and as much again for its probes and its dampening. */
const TIMEOUT_MS = 120_000;

/**
 * `changed`: reads the CIB as it would be with the rule. `names`: the attributes that the rule tests.
 * @throws SystoleError if a result is still due at the timeout
 */
export async function awaitFirstResults(
  connection: Connection,
  changed: () => Promise<Element>,
  names: readonly string[],
  { signal, onProgress, timeoutMs = TIMEOUT_MS }: WaitOptions,
): Promise<void> {
  let awaited: string | undefined;
  for await (const _ of watch(connection, { timeoutMs, signal })) {
    const due = dueResult(await changed(), names);
    if (due === undefined) return;

    if (due !== awaited) onProgress?.({ kind: "waiting", text: `Waiting for ${due}.` });
    awaited = due;
  }
  throw refused("timeout", `Nothing was changed, because ${awaited} has not arrived. "systole status" shows why.`);
}

/**
 * The first result that is still awaited, if any. Nothing is awaited from a check that is disabled, blocked or in
 * maintenance, because the plan does not start it.
 */
function dueResult(cib: Element, names: readonly string[]): string | undefined {
  const now = snapshotOf(cib);
  const starting = [...now.primitives.keys()].filter(
    (id) =>
      now.activities(id).some(({ pending }) => pending !== undefined) ||
      now.planned(id).actions.some(({ operation }) => operation === "start"),
  );

  const due = [...attributesSetBy(cib, now.moment, starting), ...pendingAttributes(cib, now.moment)].find(
    ({ name, source }) => source !== undefined && names.includes(name),
  );
  return due && `the first result of ${due.source} (${due.name})`;
}
