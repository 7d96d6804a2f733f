// The dials and the configuration of an explored cluster. Nothing fails by chance, and everything is fast.

import { element } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import type { QuorumRules } from "../../../runtime/kernel/quorum/types.ts";
import { CRM_CONFIG, RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { FENCE_DEVICE, REGISTER_SET } from "../configuration.ts";
import { type Dials, drawDials, withoutFaults } from "../dials.ts";
import { pairs } from "../elements.ts";
import { PLAIN_SETUP } from "../setups.ts";
import type { Mode, Sequence } from "./sequence.ts";

export const SERVICE = "shop";

/** As `cluster init` writes them. */
export function fileRules(mode: Mode): QuorumRules & { readonly mode: Mode } {
  return { mode: mode === "unfenced" ? "majority" : mode, acceptLoss: false };
}

/** The site has an arbiter in every mode. The files say whether the cluster uses it. */
const DRAWN = withoutFaults(drawDials(new Random("procedures"), 2, { ...PLAIN_SETUP, quorum: "arbiter" }));

export function dialsOf({ size, steps }: Sequence): Dials {
  const { alerts: _alerts, planAsideMs: _planAsideMs, network, disk, agents, devices, ...others } = DRAWN;
  return {
    ...others,
    nodes: size,
    // Each step may add a machine, and the repair may exchange all.
    spareNodes: size + 2 * Math.max(2, steps.length),
    network: { ...network, links: 1, delayMs: 0.2, jitterMs: 0, duplicateRate: 0 },
    disk: { ...disk, syncMs: 1, realStore: false },
    agents: { ...agents, durationMs: 5 },
    devices: { ...devices, durationMs: 20, bannedNodes: 0, rideThroughMs: 0 },
    heartbeatIntervalMs: 330,
    fragmentBytes: 1_200,
    threadDelayMs: 0,
    clockDrift: 0,
    bootMs: 100,
    restartMs: 100,
  };
}

/** A fence device and a service. The service calls itself stateless, so that the unfenced mode takes it. */
export const FIRST_EDITS: readonly CibEdit[] = [
  { edit: "put", parent: CRM_CONFIG, element: pairs("cluster_property_set", "options", { "dc-deadtime": "8s" }) },
  { edit: "put", parent: CRM_CONFIG, element: element("cluster_property_set", { id: REGISTER_SET }) },
  {
    edit: "put",
    parent: RESOURCES,
    element: element("primitive", { id: FENCE_DEVICE, class: "stonith", type: "systole:dummy" }),
  },
  {
    edit: "put",
    parent: RESOURCES,
    element: element("primitive", { id: SERVICE, class: "ocf", provider: "systole", type: "dummy" }, [
      pairs("meta_attributes", `${SERVICE}-meta`, { stateless: "true", "resource-stickiness": "100" }),
    ]),
  },
];
