// Guest nodes: the connection that a machine's `remote-node` implies.

import { CONNECTION_AGENT } from "../../../model/agent-names.ts";
import { valuesOf } from "../../../model/cib/attribute-sets.ts";
import { awaitsKey } from "../../../model/records/remote-access.ts";
import type { Environment, Primitive } from "./definitions.ts";
import { sketchedPrimitive } from "./primitive.ts";

export const CONNECTION_MONITOR = { name: "monitor", interval: "30s", timeout: "30s" };

/** The connection to the guest node that a primitive runs, if it names one. */
export function guestConnectionOf(environment: Environment, machine: Primitive): Primitive | undefined {
  // Only the machine's own attributes count: inherited ones would give several machines one name.
  const written = valuesOf(machine.element, "meta_attributes", environment.ruleInput);
  const id = written.get("remote-node");
  // Without a key the connection would fail, and its failure would restart the machine.
  if (id === undefined || awaitsKey(environment.configuration, id)) return undefined;

  const sketch = {
    id,
    agent: CONNECTION_AGENT,
    parameters: { addr: written.get("remote-addr"), port: written.get("remote-port") },
    meta: {
      container: machine.id,
      "allow-migrate": written.get("remote-allow-migrate"),
      "is-managed": written.get("is-managed"),
    },
    operations: [
      CONNECTION_MONITOR,
      { name: "start", interval: "0", timeout: written.get("remote-connect-timeout") ?? "60s" },
    ],
  };
  return sketchedPrimitive(environment, sketch, { implicit: "connection" });
}
