// Records the results of a drill, and dismisses its failures.
//
// Each result has a basis: the definitions and the files of the service that were tested. See "Proofs" in
// docs/internals/drill.md.

import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { findAnyNode, findResource, plan } from "../../model/edits/plan.ts";
import { oneLine } from "../../model/one-line.ts";
import { basisOf, dismissalEdits, type NodeResult, resultEdits } from "../../model/records/proofs.ts";
import { orThrow } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import type { Session } from "../session.ts";
import { type Snapshot, snapshotOf } from "../wait/snapshot.ts";
import type { Service } from "./service.ts";
import type { DrillStep } from "./types.ts";

const MAX_CAUSE_CHARACTERS = 400;
/** The query of a URL is not recorded, because it may hold a token. */
const URL_QUERY = /\?\S+/g;

function resultOf(step: DrillStep, { primitives }: Service, before: Snapshot, cib: Element): NodeResult | undefined {
  const { node, outcome, gapMs, isConnectOnly, cause } = step;
  const [earlier, later = earlier] = [before.cib, cib].map((state) => basisOf(state, primitives, node, before.moment));
  if (earlier === undefined || later === undefined || (outcome !== "proven" && outcome !== "failed")) return undefined;

  // A result holds while the service's files match those recorded with it. A proof records the files from before the
  // drill, so that a change during the drill invalidates it, unless the two listings are not comparable. A failure
  // records the files from afterwards, so that it stays valid.
  const files = outcome === "proven" && earlier.coverage === later.coverage ? earlier : later;
  const basis = { ...files, definitions: earlier.definitions };
  const failure = cause && oneLine(cause.replace(URL_QUERY, ""), MAX_CAUSE_CHARACTERS);
  return { node, epochMs: Date.now(), basis, ...given({ gapMs, isConnectOnly, failure }) };
}

export function recordDrill(session: Session, service: Service, before: Snapshot, steps: readonly DrillStep[]): Change {
  const edit = (cib: Element) => {
    const results = steps.flatMap((step) => resultOf(step, service, before, cib) ?? []);
    return plan(resultEdits(cib, { ...service, results }, before.moment), `The drill of "${service.id}" is recorded.`);
  };
  return new Change(session, { edit });
}

export function dismissDrill(session: Session, id: string, node?: string): Change {
  const edit = (cib: Element) => {
    orThrow(findResource(cib, id));
    const only = node && orThrow(findAnyNode(cib, node)).name;
    const edits = dismissalEdits(cib, [id, ...snapshotOf(cib).partsOf([id])], only);
    return plan(edits, `${edits.length === 0 ? "No" : "The"} failed drill of "${id}" was dismissed.`);
  };
  return new Change(session, { edit });
}
