// A change that ends a maintenance, or makes resources managed again, is planned from what probes find (findings.ts).

import type { Element } from "../../kernel/cib/element.ts";
import { statusOf } from "../../kernel/cib/version.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { mapChildren } from "../../model/cib/sections.ts";
import { resumedScope, unmanagedScope } from "../../model/unmanaged-scope.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { type AgentCaller, callAgent } from "../agent-requests.ts";
import { ignoring } from "../errors.ts";
import type { Ask, Findings } from "./findings.ts";
import type { CibPair } from "./types.ts";

/** By the CIB that has the results, so that a draft is not probed again for its vetoes. */
const known = new WeakMap<Element, Findings>();

/** Undefined unless the change makes something managed again. */
export async function findingsOf({ before, after }: CibPair, ask: Ask): Promise<Findings | undefined> {
  const [was = "", is = ""] = [before, after].map((cib) => unmanagedScope(configurationAt(cib, momentNow())));
  const resumed = resumedScope(was, is);
  if (resumed.length === 0 || isPartialView(before)) return undefined;

  // Imported on demand, because the scheduler is large.
  const findings = known.get(after) ?? (await (await import("./findings.ts")).findingsIn(after, resumed, ask));
  known.set(findings.cib, findings);
  return findings;
}

/** A user who may not call agents gets gaps instead of results. */
export function askThrough(session: AgentCaller): Ask {
  const denied = { outcome: "refused", code: "not-allowed", reason: "" } as const;
  return async (node, question) =>
    (await callAgent(session, { ...question, node }).catch(ignoring("not-allowed"))) ?? denied;
}

export function withStatusOf(cib: Element, other: Element): Element {
  return mapChildren(cib, (child) => (child.name === "status" ? statusOf(other) : child));
}

/** @throws SystoleError `vetoed` */
export function refuseDoubles({ doubles }: Findings): void {
  if (doubles.length === 0) return;
  const text = `${doubles.join("; ")}, so nothing was changed. Stop all but the right one by hand, and try again.`;
  throw new SystoleError("vetoed", text, { data: { risk: "losing data" } });
}
