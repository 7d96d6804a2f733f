// Connects an agent's context to its node: cluster nodes, attributes, the shared record and the monitor schedule.

import { checkRecordValue } from "../../sdk/grants/record-value.ts";
import { AgentError } from "../../sdk/mod.ts";
import type { FakeContext } from "../../sdk/testing/mod.ts";
import { sharedRecord } from "../model/records/shared-record.ts";
import { clusterNodes, nodeAttribute, runningInstances } from "../model/status/instances.ts";
import type { NodeInput, RequestOutcome } from "../services/messages.ts";
import type { NodeMachine } from "../services/node.ts";
import type { Recheck } from "../services/operation.ts";
import { RECORD_DIFFERS } from "../services/shared-records.ts";

export interface LocalNode {
  readonly name: string;
  /** Valid only while Systole runs on the node. For a remote node it is its owner's. */
  machine(): NodeMachine;
  input(input: Recheck): void;
  request(input: (id: string) => NodeInput): Promise<RequestOutcome>;
}

/** Attributes and instances that the test has scripted in the fake world take priority. */
export function inCluster<Given>(fake: FakeContext<Given>, node: LocalNode, resource: string): FakeContext<Given> {
  return {
    ...fake,
    node: node.name,
    resource,
    cluster: {
      nodes: async () => clusterNodes(node.machine().cib, node.machine().standing),
      async instances() {
        const { cib, standing } = node.machine();
        const scripted = await fake.cluster.instances();
        return scripted.length > 0 ? scripted : runningInstances(cib, resource, standing);
      },
    },
    attributes: {
      ...fake.attributes,
      async get(name, on) {
        const { cib } = node.machine();
        return (await fake.attributes.get(name, on)) ?? nodeAttribute(cib, on ?? node.name, name);
      },
    },
    record: {
      get: async () => sharedRecord(node.machine().cib, resource),
      async replace(expected, value) {
        checkRecordValue(value);
        const response = await node.request((id) => ({ type: "record-replace", id, resource, expected, value }));
        if (response.outcome === "refused" && response.code !== RECORD_DIFFERS)
          throw new AgentError("generic", response.reason);
        return response.outcome === "done";
      },
    },
    schedule: {
      ...fake.schedule,
      recheck: async (afterMs) => node.input({ type: "recheck", resource, afterMs }),
    },
  };
}
