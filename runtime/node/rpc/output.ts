// Serves the output of this node's services, and fetches that of another member.

import { setTimeout as sleep } from "node:timers/promises";
import type { Element } from "../../kernel/cib/element.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { baseId, readPrimitive } from "../../model/cib/resources.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { AGENT_PAGE_SUFFIX, JOURNAL_PAGE_SUFFIX } from "../../model/plugins/agent-lines.ts";
import { unitOfResource } from "../../model/unit-dependencies.ts";
import { epochMs } from "../../os/clock.ts";
import { poll } from "../../os/poll.ts";
import { localZone } from "../../os/time-zone.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import { OUTPUT_LIMITS } from "../../protocol/peer/output.ts";
import type { RpcParams, RpcResult } from "../../protocol/peer/rpc.ts";
import type { LinkParams, LinkResult } from "../../protocol/remote/methods.ts";
import { parametersOn } from "../../services/agent-requests.ts";
import type { ConfiguredNode } from "../config/config.ts";
import type { PeerRpc } from "./peer-rpc.ts";

const POLL_MS = 200;
/** Each look at a journal starts programs. */
const JOURNAL_POLL_MS = 1_000;

type Query = RpcParams<"output">["query"];
type Outputs = RpcResult<"output">["outputs"];

interface ResourceUnit {
  readonly resource: string;
  readonly unit: string;
}

export interface OutputDeps {
  readonly plugins: Pick<PluginHost, "output">;
  readonly nodeName: string;
  readonly cib: () => Element;
  /** False while a member catches up. Its CIB may not tell yet that an id belongs to another resource. */
  readonly isEstablished?: () => boolean;
  readonly redact: (text: string) => string;
}

/**
 * Resolves when there are new lines, or after the query's `waitMs`. `knownUnits` is for a remote node, which has no CIB
 * and gets them from its owner.
 */
export async function awaitOutput(
  query: Query,
  deps: OutputDeps,
  knownUnits?: readonly ResourceUnit[],
): Promise<RpcResult<"output">> {
  const { isEstablished = () => true } = deps;
  if (!(await poll(isEstablished, { intervalMs: POLL_MS, timeoutMs: OUTPUT_LIMITS.waitMs }))) return { outputs: [] };

  const untilMs = performance.now() + (query.waitMs ?? 0);
  const units = new Map((knownUnits ?? unitsOf(query, deps.cib())).map(({ resource, unit }) => [resource, unit]));
  const pollMs = units.size === 0 ? POLL_MS : JOURNAL_POLL_MS;
  for (;;) {
    const outputs = await readOutputs(query, units, deps);
    const hasNews = outputs.some((output) => "lines" in output && (output.lines.length > 0 || output.skippedBytes > 0));
    if (hasNews || performance.now() + pollMs > untilMs) return { outputs };
    await sleep(pollMs, undefined, { ref: false });
  }
}

/** The systemd unit of each requested resource that has one. */
function unitsOf({ resources }: Query, cib: Element): ResourceUnit[] {
  const configuration = configurationAt(cib, momentAt(epochMs(), localZone));
  return resources.flatMap((resource) => {
    const primitive = readPrimitive(configuration, baseId(resource));
    const unit = primitive && unitOfResource(primitive, configuration);
    return unit ? [{ resource, unit }] : [];
  });
}

async function readOutputs(query: Query, units: ReadonlyMap<string, string>, deps: OutputDeps): Promise<Outputs> {
  const {
    plugins: { output },
    nodeName,
    cib,
    redact,
  } = deps;
  const places = resourcePlaces(cib());
  const instancesOf = async (id: string): Promise<string[]> => {
    const mayBeCloned = places.get(id)?.parents.some(({ name }) => name !== "group") ?? true;
    return [id, ...(mayBeCloned ? await output.numberedInstances(id) : [])];
  };
  const instances = new Set((await Promise.all(query.resources.map(instancesOf))).flat());

  const cursorOf = (name: string) => query.cursors.find(({ instance }) => instance === name)?.cursor;

  const reading = [...instances].slice(0, OUTPUT_LIMITS.instances).map(async (instance) => {
    const request = {
      lines: query.lines,
      cursor: cursorOf(instance),
      holdsPartialLine: query.waitMs !== undefined,
      parameters: () => parametersOn(nodeName, instance, cib(), momentAt(epochMs(), localZone)) ?? {},
      redact,
    };
    const agentPage = `${instance}${AGENT_PAGE_SUFFIX}`.slice(-CIB_LIMITS.idCharacters);
    const journalPage = `${instance}${JOURNAL_PAGE_SUFFIX}`.slice(-CIB_LIMITS.idCharacters);
    const unit = units.get(instance);
    const [page, ofAgent, journal] = await Promise.all([
      output.read(instance, request),
      // The agent's lines get a page of their own once the service writes to a log file. Before the first start they
      // were on the instance's page, so a client that follows the output continues from that cursor.
      output.readAgentLines(instance, { ...request, cursor: cursorOf(agentPage) ?? request.cursor }),
      unit === undefined
        ? undefined
        : output.readJournal(instance, unit, { ...request, cursor: cursorOf(journalPage) }),
    ]);
    return [
      ...(page ? [{ instance, ...page }] : []),
      ...(ofAgent ? [{ instance: agentPage, ...ofAgent }] : []),
      ...(journal ? [{ instance: journalPage, ...journal }] : []),
    ];
  });
  return (await Promise.all(reading)).flat().slice(0, OUTPUT_LIMITS.instances);
}

export async function collectOutput(
  rpc: Pick<PeerRpc, "call" | "members">,
  nodes: readonly Pick<ConfiguredNode, "id" | "name">[],
  { node, ...query }: ApiParams<"resource-output">,
): Promise<ApiResult<"resource-output">> {
  const id = nodes.find(({ name }) => name.toLowerCase() === node.toLowerCase())?.id;
  if (id === undefined || !rpc.members.includes(id)) return { state: "absent", outputs: [] };

  const result = await rpc.call(id, "output", { query }, query.waitMs);
  return result === undefined ? { state: "silent", outputs: [] } : { state: "answered", outputs: result.outputs };
}

/** Asks the daemon of a remote node, through `request`. Undefined if it does not answer. */
export async function requestRemoteOutput(
  query: Query,
  cib: Element,
  request: (params: LinkParams<"output">) => Promise<LinkResult<"output"> | undefined>,
): Promise<LinkResult<"output"> | undefined> {
  const units = unitsOf(query, cib);
  const withJournals = units.length === 0 ? undefined : await request({ query, units }).catch(() => undefined);
  // A daemon below `FEATURES.journals` rejects `units`.
  return withJournals ?? (await request({ query }).catch(() => undefined));
}
