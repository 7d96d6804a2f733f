// Marks a procedure of several changes as planned work, so that its expected effects page nobody. A single change needs
// no mark: see docs/internals/replicated-state.md.

import { PLANNED_LEASE_MS, PLANNED_PREFIX } from "../../model/records/planned-work.ts";
import { withDeadline } from "../../os/deadline.ts";
import { SystoleError } from "../../os/errors.ts";
import { type Session, sendRequest } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

/** The mark is a node attribute that expires (a lease). At this interval, it outlasts one renewal that fails. */
const RENEWAL_MS = PLANNED_LEASE_MS / 3;

/** `resources` may name groups and clones. If the mark is refused, as by an ACL, the work is done without it. */
export async function asPlannedWork<Result>(
  session: Session,
  resources: readonly string[],
  work: () => Promise<Result>,
): Promise<Result> {
  const setLeases = (value: string | null) => Promise.all(resources.map((id) => setLease(session, id, value)));
  const renew = () => setLeases(`${Date.now() + PLANNED_LEASE_MS}`);

  await renew();
  const timer = setInterval(renew, RENEWAL_MS);
  try {
    return await work();
  } finally {
    clearInterval(timer);
    await setLeases(null);
  }
}

async function setLease(session: Session, resource: string, value: string | null): Promise<void> {
  const attribute = { node: session.hello.node, name: `${PLANNED_PREFIX}${resource}`, value, dampeningMs: 0 };
  try {
    await withDeadline(QUERY_TIMEOUT_MS, (signal) =>
      sendRequest(session, { request: "attribute", ...attribute }, signal),
    );
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
  }
}
