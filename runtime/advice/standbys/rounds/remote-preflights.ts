// The preflight checks of a remote node. Its owner, the member that holds its connection, decides when they run and
// publishes the results, as it does for itself. The remote node's daemon performs the single checks.
//
// A preflight check tests whether a resource could start on a node. preflights.ts has the rounds, with their surveys of
// files and searches for stray copies.

import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { filesIn } from "../../../model/files/parameters.ts";
import type { PreflightFinding } from "../../../model/records/preflight/suppliers.ts";
import type { CheckedNode } from "../../../node/remote/links.ts";
import { resourcesAllowedOn } from "../../../node/remote/placement.ts";
import { errorText } from "../../../os/errors.ts";
import { momentNow } from "../../../os/time-zone.ts";
import { TAKES_NAME_CAUSE } from "../../../services/calls.ts";
import { type PreflightDeps, Preflights } from "./preflights.ts";

/** Matters only if the daemon has gone silent. Otherwise the daemon ends each check at the agent's own timeout. */
const CHECK_TIMEOUT_MS = 300_000;

export interface RemotePreflightDeps
  extends Pick<PreflightDeps, "secrets" | "collectPending" | "clusterKey" | "timers" | "onError"> {
  readonly host: Pick<PreflightDeps["host"], "cib" | "standing" | "stopping">;
  readonly plugins: Pick<PreflightDeps["plugins"], "secretNames">;
  readonly machine: PreflightDeps["machine"] & {
    pendingAttribute(name: string, node: string): string | null | undefined;
  };
}

const unknown = (reason: string): PreflightFinding => ({ result: { unknown: reason }, paths: [] });

/** Undefined for the replica of a bundle, which exists only while its service runs. */
export function openPreflights(node: CheckedNode, deps: RemotePreflightDeps): Preflights | undefined {
  const { name, link } = node;
  const { host, machine, plugins } = deps;
  if (remoteNodes(host.cib).get(name)?.kind === "bundle") return undefined;

  const preflight: PreflightDeps["plugins"]["preflight"] = async ({ files, ...asked }) => {
    const call = { ...asked, ...(files === "round" && { files }) };
    // The parameters may hold passwords, so they are sent only to a node that may run the resource.
    if (!resourcesAllowedOn(host.cib, name).has(call.resource.id)) return unknown("It may not run on this node.");
    if (call.isRunning !== true && filesIn(call.parameters).some(({ isPrivate }) => isPrivate))
      return {
        result: { unknown: "It gets its private files only when it starts there.", needsStart: true },
        paths: [],
      };

    return await link
      .request("detailed-preflight", { ...call, meta: { ...call.meta, [TAKES_NAME_CAUSE]: "true" } }, CHECK_TIMEOUT_MS)
      .catch((error: unknown) => unknown(errorText(error)));
  };

  const survey: PreflightDeps["plugins"]["survey"] = async (call, files) => {
    if (!resourcesAllowedOn(host.cib, name).has(call.resource.id)) return undefined;
    const params = { ...call, ...(files && { files }) };
    return (await link.request("detailed-survey", params, CHECK_TIMEOUT_MS).catch(() => undefined))?.survey;
  };

  const findStray: PreflightDeps["plugins"]["findStray"] = async (call) => {
    // In maintenance, a service may still run where it is no longer allowed.
    if (!resourcesAllowedOn(host.cib, name).has(baseId(call.resource.id)))
      return { state: call.scope === "maintenance" ? "unknown" : "absent" };
    return await link.request("stray", call, CHECK_TIMEOUT_MS).catch(() => ({ state: "unknown" }) as const);
  };

  return new Preflights({
    ...deps,
    self: { id: name, name },
    moment: momentNow,
    // Only the daemon knows whether a check would start a sandbox.
    plugins: {
      preflight,
      survey,
      findStray,
      secretNames: (configuration) => plugins.secretNames(configuration),
      isIdle: () => true,
    },
    host: {
      get cib() {
        return host.cib;
      },
      get standing() {
        return host.standing;
      },
      get stopping() {
        return host.stopping;
      },
      attribute: (attribute, value) => node.setAttribute(attribute, value),
      pendingAttribute: (attribute) => machine.pendingAttribute(attribute, name),
    },
  });
}
