// Records the address at which each remote node is reached. If its configured address changes, the members keep using
// the recorded one until the daemon answers at the new one.

import { ADDRESS, formatAddress, keptAddress, remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { isConnected, remoteState } from "../../remote/node-state.ts";
import type { ControllerContext } from "../effects.ts";
import { updateState } from "./sessions.ts";

export class Addresses {
  /** By node: the configured address that the log has mentioned. */
  readonly #announced = new Map<string, string>();

  /**
   * Records the address of each connected node, and warns once if the configured one differs. The replicas of a bundle
   * get no record, because their address changes with their container.
   */
  reconcile(context: ControllerContext): void {
    for (const node of remoteNodes(context.writer.working).values()) {
      const { name, kind, server, port } = node;
      const state = remoteState(context.writer.working, name);
      const address = formatAddress(node);
      if (kind !== "bundle" && isConnected(state) && state?.attributes[ADDRESS] === undefined)
        updateState(name, ADDRESS, address, context);

      const kept = keptAddress(context.writer.working, name);
      if (kept === undefined) this.#announced.delete(name);
      if (kept === undefined || this.#announced.get(name) === address) continue;

      this.#announced.set(name, address);
      const text = `The members keep using ${kept.server} port ${kept.port} for ${name}, until its daemon answers at ${server} port ${port}. If that address is wrong, correct it before the cluster restarts`;
      context.report({ kind: "view", code: "remote-address-kept", text, severity: "warning", node: name });
    }
  }
}

/** The daemon has answered at its new address. */
export function recordAddress(name: string, address: string, context: ControllerContext): void {
  if (keptAddress(context.writer.working, name) !== undefined) updateState(name, ADDRESS, address, context);
}
