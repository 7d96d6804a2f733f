// Joins the services, agents and plugin host of one machine, and shows the checkers what they do.

import { baseName } from "../../../runtime/sim/environment.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import type { NodeFacts } from "../observations.ts";
import type { World } from "../world.ts";
import { Agents } from "./agents.ts";
import { SimulatedHost } from "./host.ts";
import { Services } from "./services.ts";

export interface Workload {
  readonly services: Services;
  readonly programs: Agents;
  readonly agents: SimulatedHost;
}

export function createWorkload(world: World, node: NodeFacts, random: Random): Workload {
  const services = new Services((resource, state, copies) =>
    world.observe({ seen: "resource", node, resource, state, copies }),
  );
  const programs = new Agents(services, random.fork("agents"), world.dials.agents);

  const agents = new SimulatedHost({
    queue: world.queue,
    random: random.fork("host"),
    services,
    agents: programs,
    onCall: (call, others) => {
      const incarnation = node.life?.incarnation ?? 0;
      world.observe({ seen: "agent-call", node, incarnation, resource: baseName(call.resource.id), call, others });
    },
    onFailedStop: (why) => world.observe({ seen: "fence-cause", node, why }),
  });
  return { services, programs, agents };
}
