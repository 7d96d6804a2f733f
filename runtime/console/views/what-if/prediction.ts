// Holds the prediction of the view "What if". The prediction is kept while the user moves between the list and the
// pages of nodes. After a change of the cluster, it is renewed once the cluster has been calm for a while.

import { signal } from "@preact/signals";
import { useEffect, useMemo } from "preact/hooks";
import type { WhatIfReport } from "../../../advice/forecast/types.ts";
import type { ClusterStatus, ResourceStatus } from "../../../model/status/schema.ts";
import type { ApiFailure } from "../../../web/contract.ts";
import { failureOf } from "../../data/http.ts";
import { query } from "../../data/queries.ts";
import { freshness } from "../../data/state.ts";

/** How long the cluster must stay unchanged before a renewal. It is longer than the pauses within a failover. */
const CALM_MS = 3_000;
/**
 * The longest pause before a renewal, so that a slow prediction, as when a fence device hangs, does not delay the next
 * for long.
 */
const MAX_PAUSE_MS = 15_000;
/** Fence devices break without a change of the status, so an older prediction is renewed when the view opens. */
const MAX_AGE_MS = 300_000;

interface Stored {
  readonly report?: WhatIfReport;
  /** The state of the cluster when the report was requested. */
  readonly reportBasis?: string;
  /** The same for the latest request, which may have failed. */
  readonly requestBasis?: string;
  readonly failure?: ApiFailure | undefined;
  readonly loading: boolean;
  readonly endedMs: number;
  readonly tookMs: number;
}

const stored = signal<Stored>({ loading: false, endedMs: 0, tookMs: 0 });

export interface Prediction extends Pick<Stored, "report" | "failure" | "loading"> {
  /** The cluster has changed since the report was requested. */
  readonly isOutdated: boolean;
  renew(): void;
}

export function usePrediction(status: ClusterStatus): Prediction {
  const basis = useMemo(() => basisOf(status), [status]);
  const current = stored.value;
  const { report, reportBasis, requestBasis, loading, endedMs, tookMs } = current;
  useEffect(() => {
    if (report === undefined || performance.now() - endedMs > MAX_AGE_MS) void load(basis);
  }, []);
  const isCalm = freshness.value.state === "live" && (status.transition === undefined || isStuck(status));
  useEffect(() => {
    if (loading || !isCalm || requestBasis === basis) return;
    // Wait as long as the last prediction took, within the limits, so that predictions do not keep the server busy.
    const timer = setTimeout(() => void load(basis), Math.max(CALM_MS, Math.min(tookMs, MAX_PAUSE_MS)));
    return () => clearTimeout(timer);
  }, [basis, requestBasis, loading, isCalm]);
  return { ...current, isOutdated: report !== undefined && reportBasis !== basis, renew: () => void load(basis) };
}

/**
 * Whether a lost node's fence keeps failing. Its retries keep the transition open, so waiting for calm would not end.
 */
function isStuck({ nodes, fencingHistory }: ClusterStatus): boolean {
  const lastFence = (node: string) =>
    fencingHistory.findLast(({ target, state }) => target === node && state !== "pending");
  return nodes.some(
    ({ name, state }) => state !== "online" && state !== "offline" && lastFence(name)?.state === "failed",
  );
}

async function load(basis: string): Promise<void> {
  if (stored.value.loading) return;
  stored.value = { ...stored.value, requestBasis: basis, loading: true };
  const startedMs = performance.now();
  const outcome = await query("whatIf", {}).then(
    (report) => ({ report, reportBasis: basis, failure: undefined }),
    (error: unknown) => ({ failure: failureOf(error) }),
  );
  const endedMs = performance.now();
  stored.value = { ...stored.value, ...outcome, loading: false, endedMs, tookMs: endedMs - startedMs };
}

/**
 * A key of the state that a prediction depends on. It omits what changes all the time: events, and the measurements
 * that agents keep in attributes as JSON. The results of preflight checks are JSON too, but do count.
 */
function basisOf({ version, quorum, nodes, resources, failures }: ClusterStatus): string {
  const places = ({ activities, members }: ResourceStatus): unknown => [
    activities.map(({ node, role, failed }) => [node, role, failed]),
    members.map(places),
  ];
  const states = nodes.map(({ state, attributes }) => [
    state,
    Object.entries(attributes).filter(([name, value]) => name === "systole-preflight" || !value.startsWith("{")),
  ]);
  const { quorate, votes, arbiter } = quorum;
  const configuration = [version.adminEpoch, version.epoch];
  return JSON.stringify([configuration, quorate, votes, arbiter?.reachable, states, resources.map(places), failures]);
}
