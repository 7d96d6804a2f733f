// Builds a pair of fake nodes for the scenarios of nodes.ts. Each node has its own fake world. They share only
// `ctx.record` and the remote servers, which live in the first node's world.

import { filledParameters } from "../../parameters.ts";
import { type CapabilityCall, isLoopback, type Request, serverOf } from "../capability-call.ts";
import { advanceTime } from "../harness.ts";
import { mentions } from "../names.ts";
import { type Router, routed } from "../routing.ts";
import type { AgentHarness } from "./harness.ts";
import { isRemote, withoutService } from "./servers.ts";
import type { ScenarioContext } from "./setup.ts";

export interface NodePair {
  readonly first: AgentHarness;
  readonly second: AgentHarness;
  /** Whether a request goes to a server that both nodes share. */
  readonly isShared: (request: Request) => boolean;
}

export function nodeOf({ harness }: AgentHarness): string {
  return harness.world.context({}).node;
}

/** Another node of the world, or the next name: `n2` after `n1`. */
function nextNode(agent: AgentHarness): string {
  const [other] = agent.harness.world.others.keys();
  return other ?? nodeOf(agent).replace(/\d*$/, (digits) => `${Number(digits || 1) + 1}`.padStart(digits.length, "0"));
}

/**
 * Returns a test for the requests that go to shared servers; undefined if `start` makes none. A server on loopback
 * counts as local, unless the agent sends it the node's name or the setup describes a second node. It may then stand
 * for a remote server. A remote server that `start` does not use counts as shared.
 */
async function sharingOf(context: ScenarioContext): Promise<((request: Request) => boolean) | undefined> {
  const agent = await context.enter();
  const node = nodeOf(agent);
  const mayStandIn = (request: CapabilityCall): boolean =>
    /^[^/]/.test(serverOf(request) ?? "") &&
    isLoopback(serverOf(request) ?? "") &&
    (agent.setup.secondNode !== undefined || mentions(request, node));

  const { requests } = (await agent.call("start")).call;
  const candidates = requests.filter((request) => isRemote(request, node) || mayStandIn(request));
  const shared = new Set((await withoutService(context, candidates)).map(serverOf));
  const used = new Set(requests.map(serverOf));
  if (shared.size === 0) return undefined;

  return (request) => shared.has(serverOf(request)) || (isRemote(request, node) && !used.has(serverOf(request)));
}

async function enterPair(context: ScenarioContext, isShared: NodePair["isShared"]): Promise<NodePair> {
  const first = await context.enter();
  const { spec, setup } = first;
  const given = setup.secondNode || {};
  const servers = first.harness.world;
  const machine = given.world?.() ?? (await context.enter()).harness.world;
  const named = machine.context({}).node;
  const node = named === nodeOf(first) ? nextNode(first) : named;
  const router: Router = (request, here, there) => (isShared(request) ? there() : here());

  const second = await context.enter({
    reloaded: true,
    params: filledParameters(spec.parameters, { ...setup.parameters, ...given.parameters }),
    world: {
      ...machine,
      context(params, options) {
        const [local, remote] = [machine.context(params, options), servers.context({}, options)];
        // The servers keep the time of the first world.
        const sleep = (ms: number) => advanceTime(servers, ms).then(() => local.sleep(ms));
        return { ...routed(local, remote, router), node, resource: remote.resource, record: remote.record, sleep };
      },
    },
  });
  return { first, second, isShared };
}

/** Resolves with a factory of pairs on which nothing runs; with undefined if two nodes would share nothing. */
export async function pairsOf(context: ScenarioContext): Promise<(() => Promise<NodePair>) | undefined> {
  const { spec, setup } = await context.enter();
  if (setup.secondNode === false || spec.traits?.passive === true) return undefined;

  const isShared = await sharingOf(context);
  return isShared && (() => enterPair(context, isShared));
}
