// Builds the result of the API method `fencing`: the power state of each node, as all members read it through their
// fence devices.

import type { Element } from "../kernel/cib/element.ts";
import type { NodeId } from "../kernel/membership/view.ts";
import { given, groupBy } from "../kernel/objects.ts";
import { lastWritten } from "../model/cib/moment.ts";
import { nodeName } from "../model/values/wording.ts";
import type { PowerView } from "../node/rpc/power-status.ts";
import { isSameMachine, type MachineIdentity } from "../os/machine-identity.ts";
import type { FencingBoard } from "../protocol/control/fencing-board.ts";
import type { PowerReading } from "../protocol/peer/power-status.ts";
import { fenceTargets } from "../services/fence-coverage.ts";

/**
 * Groups the readings by target node, device and reading member. `nodes` lists all configured members; the remote nodes
 * are in `cib`. `views` has each member's readings, and the identity of its own machine (`self`).
 */
export function fencingBoard(
  nodes: readonly { readonly id: NodeId; readonly name: string }[],
  views: readonly PowerView[],
  cib: Element,
): FencingBoard {
  const nameOf = (id: NodeId): string => nodeName(nodes, id);
  const namesOf = (hasResponded: boolean): string[] =>
    views.filter(({ readings }) => (readings !== undefined) === hasResponded).map(({ from }) => nameOf(from));
  const all = views.flatMap(({ from, readings = [] }) => readings.map((reading) => ({ from: nameOf(from), reading })));
  const readingsByNode = groupBy(all, ({ reading }) => reading.node);
  const memberNames = nodes.map(({ name }) => name);

  return {
    nodes: fenceTargets(cib, lastWritten(cib), memberNames).map((name) => {
      const self = views.find(({ from }) => nameOf(from) === name)?.self ?? {};
      return { name, devices: devicesOf(readingsByNode.get(name) ?? [], self) };
    }),
    readers: namesOf(true),
    silent: namesOf(false),
  };
}

function devicesOf(
  readings: readonly { readonly from: string; readonly reading: PowerReading }[],
  self: MachineIdentity,
): FencingBoard["nodes"][number]["devices"] {
  return [...groupBy(readings, ({ reading }) => reading.device)].map(([id, ofDevice]) => ({
    id,
    type: ofDevice[0]?.reading.type ?? "",
    ...given({
      machine: verdict(ofDevice.map(({ reading }) => reading.machine && isSameMachine(self, reading.machine))),
    }),
    readings: ofDevice.map(
      ({ from, reading: { node: _node, device: _device, type: _type, machine: _machine, ...rest } }) => ({
        from,
        ...rest,
      }),
    ),
  }));
}

/** Whether a device would switch the node's own machine. A single reader that sees another machine decides. */
function verdict(same: readonly (boolean | undefined)[]): "same" | "other" | undefined {
  if (same.includes(false)) return "other";
  return same.includes(true) ? "same" : undefined;
}
