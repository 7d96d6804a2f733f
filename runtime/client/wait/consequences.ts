// Waits for the consequences of a request that is no `Change`, and so has no goal.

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
  const read = async () => snapshotOf((await queryCib(session)).cib);
  const before = await read();

  return async (signal) => {
    const details = await awaitIdle(session, WAIT_TIMEOUT_MS, signal);

    const [failure, ...others] = new FailureLog(before, before).observe(await read(), () => true).map(failureText);
    if (failure !== undefined) throw refused("held", `Failed: ${failure}`, [...others, "The change stays in force."]);
    if (details.length > 0)
      throw new SystoleError("still-working", "The change is made, but the cluster is still working on:", { details });
  };
}
