// Connects an agent's context to its node: cluster nodes, attributes, the shared record and the monitor schedule.

import { AgentError } from "../../sdk/mod.ts";
import { checkRecordValue } from "../../sdk/record.ts";
import type { FakeContext } from "../../sdk/testing/mod.ts";
import { sharedRecord } from "../model/records/shared-record.ts";
import { clusterNodes, nodeAttribute, runningInstances } from "../model/status/instances.ts";
import type { NodeInput, RequestOutcome } from "../services/messages.ts";
import type { NodeMachine } from "../services/node.ts";
import { RECORD_DIFFERS } from "../services/shared-records.ts";

export interface OwnNode {
  readonly name: string;
  /** Valid only while Systole runs on the node. */
  brain(): NodeMachine;
  input(input: NodeInput): void;
  ask(input: (id: string) => NodeInput): Promise<RequestOutcome>;
}

/** Attributes and instances that the test has scripted in the fake world take priority. */
export function inCluster<Given>(fake: FakeContext<Given>, node: OwnNode, resource: string): FakeContext<Given> {
  return {
    ...fake,
    node: node.name,
    resource,
    cluster: {
      nodes: async () => clusterNodes(node.brain().cib, node.brain().standing),
      async instances() {
        const { cib, standing } = node.brain();
        const scripted = await fake.cluster.instances();
        return scripted.length > 0 ? scripted : runningInstances(cib, resource, standing);
      },
    },
    attributes: {
      ...fake.attributes,
      async get(name, on) {
        const { cib } = node.brain();
        return (await fake.attributes.get(name, on)) ?? nodeAttribute(cib, on ?? node.name, name);
      },
    },
    record: {
      get: async () => sharedRecord(node.brain().cib, resource),
      async replace(expected, value) {
        checkRecordValue(value);
        const answer = await node.ask((id) => ({ type: "record-replace", id, resource, expected, value }));
        if (answer.outcome === "refused" && answer.code !== RECORD_DIFFERS)
          throw new AgentError("generic", answer.reason);
        return answer.outcome === "done";
      },
    },
    schedule: {
      ...fake.schedule,
      recheck: async (afterMs) => node.input({ type: "recheck", resource, afterMs }),
    },
  };
}
