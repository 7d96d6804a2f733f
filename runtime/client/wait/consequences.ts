// Waits for the consequences of a request that is no `Change`, and so has no goal.

import type { Element } from "../../kernel/cib/element.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import { queryCib, type Session } from "../session.ts";
import { WAIT_TIMEOUT_MS } from "./await-goal.ts";
import { FailureLog, failureText } from "./failures.ts";
import { awaitIdle } from "./idle.ts";
import { snapshotOf } from "./snapshot.ts";

/**
 * Call it before the request, and the returned function after it. That throws `held` if any operation has failed in
 * between, and `still-working` if the cluster does not become idle.
 */
export async function watchConsequences(session: Session): Promise<(signal: AbortSignal) => Promise<void>> {
  const before = snapshotOf((await queryCib(session)).cib);
  const failures = new FailureLog(before, before);
  const check = (cib: Element): void => {
    failures.observe(snapshotOf(cib), () => true);
    // In a crash loop, the cluster never becomes idle.
    if (failures.repeated !== undefined) requireNone(failures);
  };

  return async (signal) => {
    const details = await awaitIdle(session, WAIT_TIMEOUT_MS, { signal, wasBusy: true, check });

    requireNone(failures);
    if (details.length > 0)
      throw new SystoleError("still-working", "The change is made, but the cluster is still working on:", { details });
  };
}

function requireNone({ all }: FailureLog): void {
  const [first, ...others] = new Set(all.map(failureText));
  if (first !== undefined) throw refused("held", `Failed: ${first}`, [...others, "The change stays in force."]);
}
