// Decides whether a standby or a maintenance whose lifetime is over may end by itself (lifetimes.ts).
//
// A standby always may. In maintenance, an operator may have started or stopped anything. So it ends only if a probe
// finds each service in its recorded state, and if the end would cause no action. Otherwise the verdict is an
// objection, and only an operator can end it. These probes are not recorded: if only one node is in maintenance, the
// cluster would act on them at once.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { modeEndEdits } from "../../model/edits/cluster.ts";
import { historiesOf } from "../../model/history/entries.ts";
import type { Lifetime } from "../../model/records/lifetimes.ts";
import { type Presence, presenceOf } from "../../model/records/preflight/targets.ts";
import { primitivesById } from "../../model/records/preflight.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { findRemoteRoute } from "../../node/rpc/remote-nodes.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { orThrow } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { forwardAgentRequest } from "../agent-requests.ts";
import type { JobRunner } from "./job-runner.ts";

/** Three times the default timeout of a monitor. */
const PROBE_TIMEOUT_MS = 60_000;
const CONCURRENT_PROBES = 8;
/** An objection names this many differences or actions, and then says "and more". */
const MAX_NAMED = 3;

export interface LifetimeDeps {
  readonly host: NodeHost;
  readonly config: NodeConfig;
  readonly jobs: JobRunner;
}

type Verdict = { readonly edits: readonly CibEdit[] } | { readonly objection: string };

interface Instance {
  readonly id: string;
  readonly node: string;
  readonly recorded: Presence;
}

/** Returns the edits that end the mode, or an objection. Undefined if it is too early to tell. */
export async function checkEnd(
  lifetime: Lifetime,
  cib: Element,
  deps: LifetimeDeps,
  signal: AbortSignal,
): Promise<Verdict | undefined> {
  const { host, jobs } = deps;
  const { edits } = orThrow(modeEndEdits(cib, lifetime));
  if (lifetime.mode === "standby") return { edits };
  // Wait only for running actions. In a crash loop, a transition exists nearly all the time, but only waits for a
  // backoff.
  if (host.machine.transition !== undefined && host.machine.inFlight.length > 0) return undefined;

  const differences = await probeAll(instancesIn(cib, lifetime.node), deps);
  if (differences.length > 0) return { objection: `${listed(differences)}.` };

  const actions = await jobs.run({ name: "consequences", params: [edits] }, host.cib, signal);
  return actions.length === 0 ? { edits } : { objection: `its end would have caused ${listed(actions)}.` };
}

/**
 * The instances to probe: those on `onlyNode` and its guests, or else on all online nodes. Fence devices and the
 * connections of remote nodes are left out. So are deleted resources, and "unsettled" ones, which have failed or have a
 * pending operation: what the cluster would do about those shows among the consequences of the end.
 */
function instancesIn(cib: Element, onlyNode: string | undefined): Instance[] {
  const primitives = primitivesById(configurationAt(cib, momentNow()));
  const remotes = remoteNodes(cib);
  const onlyState = nodeStates(cib).find(({ attributes }) => attributes["uname"] === onlyNode);
  const runsOnOnlyNode = (resource: string | undefined) =>
    historiesOf(onlyState).some((history) => idOf(history) === resource && presenceOf(history)[1] !== "stopped");

  return nodeStates(cib).flatMap((state) => {
    const { uname: node = "", in_ccm: isOnline } = state.attributes;
    const isMeant = onlyNode === undefined || node === onlyNode || runsOnOnlyNode(remotes.get(node)?.host);
    if (isOnline !== "true" || !isMeant) return [];

    return historiesOf(state).flatMap((history) => {
      const [id, [, recorded]] = [idOf(history), presenceOf(history)];
      const isService = primitives.has(baseId(id)) && history.attributes["class"] !== "stonith" && !remotes.has(id);
      return isService && recorded !== "unsettled" ? { id, node, recorded } : [];
    });
  });
}

/**
 * Describes each instance whose probe differs from the status. It stops after a few, so that hung agents do not delay
 * the alert.
 */
async function probeAll(instances: readonly Instance[], deps: LifetimeDeps): Promise<string[]> {
  const limit = concurrencyLimit(CONCURRENT_PROBES);
  const differences: string[] = [];

  const probeOne = async (instance: Instance): Promise<void> => {
    const difference = differences.length > MAX_NAMED ? undefined : await probe(instance, deps);
    if (difference !== undefined) differences.push(difference);
  };
  await Promise.all(instances.map((instance) => limit(() => probeOne(instance))));
  return differences.sort();
}

/**
 * Describes how the instance differs from its recorded state, if it does. Read-only users see that text, so it does not
 * quote the agent.
 */
async function probe({ id, node, recorded }: Instance, { host, config }: LifetimeDeps): Promise<string | undefined> {
  const route = { host, config, findRemote: (name: string) => findRemoteRoute(host, name) };
  const question = { resource: id, call: { verb: "monitor" }, timeoutMs: PROBE_TIMEOUT_MS } as const;
  const answer = await forwardAgentRequest(route, node, question);

  if (answer.outcome === "done")
    return answer.text === recorded ? undefined : `${id} was ${answer.text} on ${node} instead of ${recorded}`;
  return answer.code === "agent-refused"
    ? `the probe of ${id} on ${node} failed`
    : `${id} on ${node} could not be probed`;
}

function listed(items: readonly string[]): string {
  return [...items.slice(0, MAX_NAMED), ...(items.length > MAX_NAMED ? ["and more"] : [])].join("; ");
}
