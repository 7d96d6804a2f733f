// Registers this node's handlers for all peer RPC methods.

import { randomUUID } from "node:crypto";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import type { Log } from "../../os/log.ts";
import { thisMachine } from "../../os/machine-identity.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import type { PeerAgentRequest } from "../../protocol/peer/agent-requests.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";
import type { NodeReportFile } from "../../protocol/peer/node-report.ts";
import type { PowerReading } from "../../protocol/peer/power-status.ts";
import type { RpcParams } from "../../protocol/peer/rpc.ts";
import { REQUESTED_RELOAD, UNRECORDED_MONITOR } from "../../services/calls.ts";
import type { AgentRequest, RequestOutcome } from "../../services/messages.ts";
import type { NodeSettings } from "../config/node-settings.ts";
import type { NetworkLink } from "../network/worker-link.ts";
import { serveBundles } from "./bundles.ts";
import { type EventSearch, serveEvents } from "./events.ts";
import { serveHealthCheck } from "./health-check.ts";
import { serveLinks } from "./links.ts";
import type { PeerRpc } from "./peer-rpc.ts";
import { trialRunner } from "./plugin-trial.ts";
import { powersMessage } from "./power-status.ts";

/** None of these functions rejects. */
export interface RpcServiceDeps {
  readonly nodeName: string;
  readonly plugins: PluginHost;
  readonly network: Pick<NetworkLink, "report">;
  readonly findEvents: EventSearch;
  readonly settings: Pick<NodeSettings, "runStep">;
  readonly redact: (text: string) => string;
  readonly log: Log;
  readonly version: string;
  readonly cib: () => Element;
  /** Whether this node has the same CIB as the other members. */
  readonly isEstablished: () => boolean;
  readonly checkHealth: (cib: Element, options: RpcParams<"checkup">) => Promise<readonly MachineResult[]>;
  readonly nodeReport: (cib: Element) => Promise<readonly NodeReportFile[]>;
  readonly prepareMove: () => Promise<void>;
  readonly readPowers: () => Promise<readonly PowerReading[]>;
  readonly requestAgent: (request: AgentRequest) => Promise<RequestOutcome>;
}

export function serveAll(rpc: PeerRpc, deps: RpcServiceDeps): void {
  const { plugins, log, cib } = deps;
  const logError = (text: string): void => log.write("error", text);
  rpc.serve("agent", async ({ question: { resource, call, timeoutMs }, remote }) => ({
    outcome: await deps.requestAgent({
      id: randomUUID(),
      resource,
      ...requestOf(call),
      timeoutMs,
      ...given({ remote }),
    }),
  }));
  serveBundles(rpc, (sha512) => plugins.trust.bundle(sha512), logError);

  // "proof" runs the trial of a new plugin version (plugin-trial.ts).
  const runTrial = trialRunner(async (trial) => plugins.trust.prove(trial));
  rpc.serve("proof", runTrial);
  serveEvents(rpc, deps.findEvents);
  serveHealthCheck(rpc, deps.version, (options) => deps.checkHealth(cib(), options));
  rpc.serve("unit", async (query) => (await import("../diagnostics/unit-inspection.ts")).inspectUnitHere(query));
  serveLinks(rpc, () => deps.network.report());
  rpc.serve("output", async ({ query }) => (await import("./output.ts")).awaitOutput(query, deps));
  const machine = thisMachine();
  rpc.serve("powers", async () => powersMessage(machine, await deps.readPowers()));
  rpc.serve("serviceCheck", async (query) => (await import("./service-check.ts")).checkFromHere(cib(), query));
  rpc.serve("wake", () => deps.prepareMove().then(() => ({})));
  rpc.serve("settings", async ({ step }) => given({ problem: await deps.settings.runStep(step) }));

  // "account" collects this node's part of `systole report`. That is expensive, so concurrent requests share one.
  let report: Promise<readonly NodeReportFile[]> | undefined;
  rpc.serve("account", async () => {
    report ??= deps.nodeReport(cib()).finally(() => {
      report = undefined;
    });
    return { files: await report };
  });
}

function requestOf(call: PeerAgentRequest["call"]): Pick<AgentRequest, "verb" | "meta"> {
  switch (call.verb) {
    case "action":
      return { verb: "action", meta: { action: call.action } };
    case "monitor":
      return { verb: "monitor", meta: { [UNRECORDED_MONITOR]: "true" } };
    case "reload":
      return { verb: "reload", meta: { [REQUESTED_RELOAD]: "true" } };
    case "veto":
      return { verb: "veto", meta: given({ target: call.target, preview: call.isPreview && "true" }) };
    case "veto-stop":
      return { verb: "veto", meta: { stopping: call.nodes.join(" ") } };
  }
}
