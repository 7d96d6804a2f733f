// Observes whether resources could start on this node, and on the remote nodes that it owns.

import { type PreflightDeps, Preflights } from "../../advice/standbys/rounds/preflights.ts";
import { watchPrimaryReports } from "../../advice/standbys/rounds/primary-reports.ts";
import { openPreflights } from "../../advice/standbys/rounds/remote-preflights.ts";
import { PREFLIGHT_ATTRIBUTE } from "../../model/records/preflight.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import { readKeyFile } from "../../node/config/key.ts";
import type { NodeHost } from "../../node/node-host.ts";
import type { ObserverScope } from "../../node/observers.ts";
import type { CheckedNode } from "../../node/remote/links.ts";
import { collectPending } from "../../node/rpc/pending.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { momentNow } from "../../os/time-zone.ts";
import { briefFinding } from "../../protocol/peer/readiness.ts";
import type { NodeMachine } from "../../services/node.ts";

export interface PreflightObserverDeps extends Pick<PreflightDeps, "plugins" | "secrets"> {
  readonly config: NodeConfig;
  readonly host: NodeHost;
  readonly machine: NodeMachine;
  readonly attachedNodes: () => readonly CheckedNode[];
}

/**
 * Runs the preflight checks in rounds, whose results go into a node attribute, and serves the peers' requests for a
 * check.
 */
export function observePreflights(scope: ObserverScope, deps: PreflightObserverDeps) {
  const { host, config, attachedNodes } = deps;
  // Results that nobody renews must not stay in the CIB.
  scope.onClose(() => {
    if (host.standing !== undefined) host.attribute(PREFLIGHT_ATTRIBUTE, null);
    for (const node of attachedNodes()) node.setAttribute(PREFLIGHT_ATTRIBUTE, null);
  });

  // The key is read each time, because it can be rotated.
  const clusterKey = () => tryOrUndefined(() => readKeyFile(config.keyFile));
  const scoped = {
    ...deps,
    clusterKey,
    collectPending: () => collectPending(host),
    self: config.self,
    moment: momentNow,
    timers: scope.timers,
    onError: scope.fail,
  };
  const local = new Preflights(scoped);
  const remote = new Map<CheckedNode, Preflights | undefined>();
  const all = (): Preflights[] => [local, ...remote.values()].filter((preflights) => preflights !== undefined);
  scope.onClose(() => all().map((preflights) => preflights.close()));

  scope.listen({
    changed() {
      const attached = new Set(attachedNodes());
      for (const [node, preflights] of remote) {
        if (attached.has(node)) continue;
        preflights?.close();
        remote.delete(node);
      }
      for (const node of attached) if (!remote.has(node)) remote.set(node, openPreflights(node, scoped));
      for (const preflights of all()) preflights.changed();
    },
  });

  scope.serve(host.rpc, "survey", async ({ calls }) =>
    (await import("../../node/rpc/surveys.ts")).surveyHere(deps.plugins, calls),
  );

  scope.serve(host.rpc, "preflight", async (call) => briefFinding(await deps.plugins.preflight(call)));

  const refreshReports = watchPrimaryReports(scope, scoped);
  return {
    ageMs: () => Math.max(...all().map(({ ageMs }) => ageMs)),
    /**
     * Repeats the preflight checks and the primaries' reports, so that the readiness assessment has fresh inputs.
     * `asksScripts`: also runs the monitors of script agents, to find stray copies.
     */
    refresh: (asksScripts: boolean) =>
      Promise.all([refreshReports(), ...all().map((preflights) => preflights.refresh(asksScripts))]),
  };
}
