// Refuses a whole configuration that the cluster would refuse for its size, before agents check it and a plan is made.

import type { Element } from "../../kernel/cib/element.ts";
import { exceededCapacity } from "../../model/capacity.ts";
import { memberEntries } from "../../model/cib/remote-nodes.ts";
import { sizeProblem } from "../../model/validate/size.ts";
import { commitError } from "../change/commit.ts";
import { queryReport, type Session } from "../session.ts";

async function capacityRefusal(session: Session, wanted: Element, running: Element): Promise<string | undefined> {
  if (exceededCapacity(wanted, running, memberEntries(running).length) === undefined) return undefined;

  // An imported CIB may list nodes that are no members.
  return exceededCapacity(wanted, running, (await queryReport(session)).nodes.length);
}

/** @throws SystoleError `too-large`, as the commit would */
export async function requireWithinLimits(session: Session, wanted: Element, running: Element): Promise<void> {
  const reason = sizeProblem(wanted)?.text ?? (await capacityRefusal(session, wanted, running));
  if (reason !== undefined) throw commitError({ outcome: "refused", code: "too-large", reason });
}
