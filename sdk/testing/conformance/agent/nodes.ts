// Conformance scenarios on two nodes, for a service that a shared server assigns to one of them, such as a floating IP.
//
// Both fake nodes have the same parameters, files and programs, so even a correct agent may take them for one machine.
// A wrong result is therefore a violation only if the kit can prove that the agent could tell them apart. Otherwise the
// rule is not checked.

import { type CapabilityCall, channelOf, isLoopback, serializeRequest, serverOf } from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { NotChecked, Violation } from "../finding.ts";
import { mentions, renamed } from "../names.ts";
import { type AgentHarness, formatState, type Verb } from "./harness.ts";
import { type NodePair, nodeOf, pairsOf } from "./second-node.ts";
import type { ScenarioContext, Scenarios } from "./setup.ts";

/** Parameters that may name the machine, and differ between nodes. */
const MACHINE = /server|instance|node|host|machine|vm|droplet|target|holder|owner|interface|nic|eni|port/i;
/** Requests that leave nothing on the machine by which its service could count as running. */
const LEAVES_NOTHING = /^(sleep|state\.|record\.|cluster\.|attributes\.get|fs\.(read|stat|list))/;

const DESCRIBE_NODE =
  "If the agent identifies its machine otherwise than by `ctx.node`, describe the other machine as `secondNode` in the setup. If the service does not belong to one node, set `secondNode: false`.";
const NAME_SERVER =
  "The kit cannot tell whether a server on loopback is shared. If it is, give it a name such as api.example.net. Otherwise set `secondNode: false`.";

/** Starts the service, and resolves with the requests of that and of the next monitor; undefined if it fails. */
async function traceStart(agent: AgentHarness) {
  const start = await agent.call("start", { isTrial: true });
  const monitor = await agent.call("monitor", { isTrial: true });
  if (agent.stateOf(monitor) !== "running") return undefined;
  return { start: start.call.requests, monitor: monitor.call.requests };
}

function wordsOf(text: string): string[] {
  return text.match(/\w[\w.:-]*/g) ?? [];
}

/** Whether a value that is the same on both nodes, from a parameter or from the machine, may identify the machine. */
function mayShareIdentity({ second, isShared }: NodePair, requests: readonly CapabilityCall[]): boolean {
  const shared = requests.filter(isShared);
  const params = Object.entries(second.harness.params);
  const isSent = (value: unknown): boolean => shared.some((request) => mentions(request, String(value)));
  if (params.some(([name, value]) => MACHINE.test(name) && !URL.canParse(String(value)) && isSent(value))) return true;

  const exchanged = shared.flatMap((request) => wordsOf(`${serializeRequest(request)} ${request.reply?.text}`));
  const given = params.flatMap(([, value]) => wordsOf(String(value)));
  return requests
    .filter((request) => !isShared(request) && !request.name.startsWith("state."))
    .flatMap((request) =>
      wordsOf(request.reply?.text ?? (channelOf(request) ? "" : (JSON.stringify(request.result) ?? ""))),
    )
    .some((word) => exchanged.includes(word) && !given.includes(word));
}

/**
 * Returns undefined if the agent provably could tell the nodes apart, and otherwise what the author should add to the
 * setup.
 */
async function doubtOf(pair: NodePair): Promise<string | undefined> {
  const { first, second, isShared } = pair;
  const trace = await traceStart(second);
  if (trace === undefined) return `The service does not start on ${nodeOf(second)}. ${DESCRIBE_NODE}`;

  // Proof: the start on the second node only talked to shared servers, and the first node's actual state is still
  // stopped.
  const isOnlyRemote = trace.start.every((request) => isShared(request) || LEAVES_NOTHING.test(request.name));
  if (isOnlyRemote && first.truth?.state() === "stopped") return undefined;

  if (trace.start.some((request) => isShared(request) && isLoopback(serverOf(request) ?? ""))) return NAME_SERVER;
  if (first.setup.secondNode !== undefined) return undefined;

  // Proof: the agent has sent the name of its node, and the server reports that name.
  const node = nodeOf(second);
  const isSent = trace.start.some((request) => isShared(request) && mentions(request, node));
  const isReported = trace.monitor.some(
    (request) => isShared(request) && renamed(request.reply?.text ?? "", node, "") !== (request.reply?.text ?? ""),
  );
  return isSent && isReported && !mayShareIdentity(pair, [...trace.start, ...trace.monitor])
    ? undefined
    : DESCRIBE_NODE;
}

/** Resolves with what `verb` did wrong, if anything. */
type PairCheck = (pair: NodePair) => Promise<string | undefined>;

async function check(context: ScenarioContext, verb: Verb, findMistake: PairCheck): Promise<void> {
  const enterPair = await pairsOf(context);
  if (enterPair === undefined) return;

  const pair = await enterPair();
  await pair.first.start();
  const seen = await findMistake(pair);
  if (seen === undefined) return recordEvidence();

  const doubt = await doubtOf(await enterPair());
  if (doubt === undefined) throw violation(seen, pair.first.sourceOf(verb));
  throw new NotChecked(`This may be a mistake: ${seen}. ${doubt}`);
}

/** Runs `work`, and turns a violation into "not checked", because the author's fake server may know only one node. */
async function onSecondNode({ second }: NodePair, work: () => Promise<void>): Promise<void> {
  await work().catch((error: unknown) => {
    if (!(error instanceof Violation)) throw error;
    const node = nodeOf(second);
    throw new NotChecked(
      `On a second node, ${error.seen.replace(/\.$/, "")}. Let the fake servers know ${node}, or describe that node as \`secondNode\` in the setup.`,
    );
  });
}

export const NODE_SCENARIOS: Scenarios = {
  "sees-where-it-runs": (context) =>
    check(context, "monitor", async (pair) => {
      const { first, second } = pair;
      const probe = await second.monitor({ isTrial: true });
      if (probe === "running" || probe === "promoted")
        return `\`monitor\` returned "${probe}" on ${nodeOf(second)} when the service ran only on ${nodeOf(first)}`;

      await first.expectSuccess("stop-leaves-nothing", "stop");
      await onSecondNode(pair, () => second.start());
      const state = await first.monitor();
      if (state === "stopped") return undefined;
      return `\`monitor\` returned ${formatState(state)} on ${nodeOf(first)} when the service had moved to ${nodeOf(second)}`;
    }),

  "stops-only-here": (context) =>
    check(context, "stop", async (pair) => {
      const { first, second } = pair;
      await onSecondNode(pair, () => second.expectSuccess("stop-again", "stop"));

      if ((await first.monitor()) === "running" && first.truth?.state() !== "stopped") return undefined;
      return `\`stop\` on ${nodeOf(second)} ended the service on ${nodeOf(first)}`;
    }),
};
