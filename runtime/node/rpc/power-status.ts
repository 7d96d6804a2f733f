// Collects the power state of every node, as each member reads it through its fence devices.

import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import type { MachineIdentity } from "../../os/machine-identity.ts";
import type { PowerReading } from "../../protocol/peer/power-status.ts";
import type { RpcResult } from "../../protocol/peer/rpc.ts";
import type { PeerRpc } from "./peer-rpc.ts";

/** The readings of one member. */
export interface PowerView {
  readonly from: NodeId;
  /** Undefined if it did not respond. */
  readonly readings: readonly PowerReading[] | undefined;
  /** The machine that the member itself runs on. */
  readonly self: MachineIdentity;
}

/**
 * The readings in the form that peers expect, where the machines that the devices have identified are listed apart, in
 * `known`. `self`: this node's own machine.
 */
export function powersMessage(self: MachineIdentity, all: readonly PowerReading[]): RpcResult<"powers"> {
  return {
    self,
    known: all.flatMap(({ node, device, machine }) => (machine === undefined ? [] : [{ node, device, machine }])),
    readings: all.map(({ machine: _machine, ...reading }) => reading),
  };
}

/** Sorted by node id. */
export async function collectPowers(rpc: PeerRpc): Promise<PowerView[]> {
  return (await rpc.callAll("powers", {})).map(({ from, result }) => powerViewOf(from, result));
}

export function powerViewOf(from: NodeId, message: RpcResult<"powers"> | undefined): PowerView {
  return {
    from,
    readings: message?.readings.map((reading) => {
      const known = message.known?.find(({ node, device }) => node === reading.node && device === reading.device);
      return { ...reading, ...given({ machine: known?.machine }) };
    }),
    self: message?.self ?? {},
  };
}
