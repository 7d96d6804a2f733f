// Collects what each member knows for the readiness assessment. No device or arbiter is called for it.
//
// That is its latest power readings, its contact with the arbiter, and its clock.

import type { NodeId, View } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { FEATURES } from "../../kernel/release.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { epochMs, nowMs } from "../../os/clock.ts";
import { thisMachine } from "../../os/machine-identity.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Observation } from "../../protocol/peer/readiness.ts";
import { MAX_RPC_TEXT } from "../../protocol/peer/rpc.ts";
import type { NodeMachine } from "../../services/node.ts";
import type { PowerCheck } from "../fencing/power-check.ts";
import type { PowerMonitor } from "../fencing/power-monitor.ts";
import { clockOffsetMs } from "./health-check.ts";
import type { PeerRpc } from "./peer-rpc.ts";
import { type PowerView, powersMessage, powerViewOf } from "./power-status.ts";

export interface Observed {
  readonly machine: Pick<NodeMachine, "arbiter" | "cib" | "standing" | "fencingProblems" | "distrustedDevices">;
  readonly preflightAgeMs: () => number;
  readonly powers: Pick<PowerCheck, "latest">;
  readonly monitor: Pick<PowerMonitor, "checkSoon">;
}

export function serveObservations(rpc: PeerRpc, { machine, powers, monitor, preflightAgeMs }: Observed): void {
  const self = thisMachine();
  rpc.serve("observation", async () => {
    const { readings, isComplete, ageMs } = powers.latest;
    if (!isComplete) monitor.checkSoon();

    // Without fencing, the readings are neither renewed nor used.
    const readingsAgeMs = propertiesOf(machine.cib, momentNow()).fencingEnabled ? ageMs : 0;
    const arbiterAgeMs = nowMs() - (machine.arbiter?.checkedMs ?? Number.POSITIVE_INFINITY);
    const members = machine.standing?.view.members;
    const listsDistrust = members?.every(({ featureLevel }) => featureLevel >= FEATURES.distrustedDevices) === true;
    return {
      ageMs: Math.round(Math.max(readingsAgeMs, arbiterAgeMs, preflightAgeMs())),
      ...given({ reachesArbiter: machine.arbiter?.reachable }),
      ...powersMessage(self, readings),
      fencingProblems: machine.fencingProblems.map((text) => text.slice(0, MAX_RPC_TEXT)),
      ...(listsDistrust && { distrustedDevices: machine.distrustedDevices }),
      saidEpochMs: epochMs(),
    };
  });
}

export interface MemberObservation {
  readonly observation: Observation;
  /** The member's latest power readings. */
  readonly powers: PowerView;
}

/** Leaves out the members that are silent. */
export async function collectObservations(
  rpc: PeerRpc,
  view: View | undefined,
  nameOf: (id: NodeId) => string,
): Promise<MemberObservation[]> {
  const observe = async (from: NodeId): Promise<MemberObservation[]> => {
    const sentMs = epochMs();
    const result = await rpc.call(from, "observation", {});
    if (result === undefined) return [];

    const { saidEpochMs, readings: _readings, self: _self, known: _known, ...own } = result;
    const times = { heardEpochMs: saidEpochMs, saidEpochMs };
    const clockAheadMs = from === rpc.self ? 0 : clockOffsetMs(sentMs, times, epochMs());
    return [{ observation: { node: nameOf(from), ...own, clockAheadMs }, powers: powerViewOf(from, result) }];
  };
  const members = view?.members.map(({ id }) => id).sort((a, b) => a - b) ?? [];
  return (await Promise.all(members.map(observe))).flat();
}
