// Decides whether a standby or a maintenance whose lifetime is over may end by itself (lifetimes.ts).
//
// A standby always may. A maintenance ends as by `systole maintenance off`, from what probes find, but only if that
// would cause no action. Otherwise the verdict is an objection, and only an operator can end it.

import type { Ask } from "../../client/change/findings.ts";
import { findingsOf } from "../../client/change/resumption.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { modeEndEdits } from "../../model/edits/cluster.ts";
import type { Lifetime } from "../../model/records/lifetimes.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { findRemoteRoute } from "../../node/rpc/remote-nodes.ts";
import { orThrow, refused } from "../../os/errors.ts";
import { forwardAgentRequest } from "../agent-requests.ts";
import type { JobRunner } from "./job-runner.ts";

/** An objection names this many findings or actions, and then says "and more". */
const MAX_NAMED = 3;

export interface LifetimeDeps {
  readonly host: NodeHost;
  readonly config: NodeConfig;
  readonly jobs: JobRunner;
}

type Verdict = { readonly edits: readonly CibEdit[] } | { readonly objection: string };

/** Returns the edits that end the mode, or an objection. Undefined if it is too early to tell. */
export async function checkEnd(
  lifetime: Lifetime,
  cib: Element,
  { host, config, jobs }: LifetimeDeps,
  signal: AbortSignal,
): Promise<Verdict | undefined> {
  const { edits } = orThrow(modeEndEdits(cib, lifetime));
  if (lifetime.mode === "standby") return { edits };
  // Wait only for running actions. In a crash loop, a transition exists nearly all the time, but only waits for a
  // backoff.
  if (host.machine.transition !== undefined && host.machine.inFlight.length > 0) return undefined;

  const ended = applyEdits(cib, edits);
  if (!ended.ok) throw refused(ended.code, ended.reason);
  const route = { host, config, findRemote: (name: string) => findRemoteRoute(host, name) };
  const ask: Ask = (node, question) => forwardAgentRequest(route, node, question);
  const {
    cib: after = ended.cib,
    doubles = [],
    gaps = [],
  } = (await findingsOf({ before: cib, after: ended.cib }, ask)) ?? {};
  if (doubles.length + gaps.length > 0) return { objection: `${listed([...doubles, ...gaps])}.` };

  const actions = await jobs.run({ name: "consequences", params: [after] }, cib, signal);
  return actions.length === 0 ? { edits } : { objection: `its end would have caused ${listed(actions)}.` };
}

function listed(items: readonly string[]): string {
  return [...items.slice(0, MAX_NAMED), ...(items.length > MAX_NAMED ? ["and more"] : [])].join("; ");
}
