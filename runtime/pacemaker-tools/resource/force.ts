// crm_resource --validate and --force-start, -stop and -check: one action of an agent on this node, with its output.
//
// Pacemaker starts a resource without telling the cluster. Here a start is refused if a second copy could result at
// that time, and the cluster probes afterwards, so that it knows what runs. A plugin keeps its state in the node, so
// only the cluster can start it.

import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { cleanupResources } from "../../client/resources/control.ts";
import { checkDebugStart } from "../../client/resources/debug.ts";
import { queryReport, type Session, sendRequest } from "../../client/session.ts";
import { QUERY_TIMEOUT_MS } from "../../client/timeouts.ts";
import { failuresIn, failureText } from "../../client/wait/failures.ts";
import { awaitIdle } from "../../client/wait/idle.ts";
import { Snapshot } from "../../client/wait/snapshot.ts";
import { findNode } from "../../formats/status/conditions.ts";
import { shownId } from "../../formats/status/resources.ts";
import { resultName } from "../../formats/status/results.ts";
import { formatXml } from "../../formats/xml.ts";
import { element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { roleLimitOf } from "../../model/cib/resource-settings.ts";
import { baseId } from "../../model/cib/resources.ts";
import { bundledManifest, checkUse } from "../../plugin-host/describing.ts";
import { callDirectly } from "../../plugin-host/installed-agents.ts";
import type { AgentCall } from "../../services/calls.ts";
import type { Instance } from "../../services/scheduler/mod.ts";
import { operationOf, parametersOf } from "../../services/scheduler/read.ts";
import { OWN_PROVIDER } from "../agents/lists.ts";
import { directoriesFor } from "../agents/metadata.ts";
import { optionalSession } from "../agents/plugins.ts";
import { ToolError } from "../exit-codes.ts";
import { parentElement, textElement } from "../output.ts";
import { failure, type Handler, type ResourceCall } from "./call.ts";
import { clusterOf, requireResource } from "./state.ts";

type Action = "validate" | "force-start" | "force-stop" | "force-check";
type Subject = Pick<AgentCall, "resource" | "parameters" | "meta" | "timeoutMs">;
type Result = Awaited<ReturnType<typeof callDirectly>>;

const VERBS = { validate: "monitor", "force-start": "start", "force-stop": "stop", "force-check": "monitor" } as const;
/** The same timeout as for an operation that configures none. */
const DEFAULT_TIMEOUT_MS = 20_000;
/** For the node's check of a plugin's parameters. The node may have to start the plugin first. */
const CHECK_TIMEOUT_MS = 60_000;
/** For a start by the cluster, which may first have to start what the resource depends on. */
const START_TIMEOUT_MS = 10 * 60_000;

const isPlugin = ({ resource }: Subject): boolean => resource.class === "ocf" && resource.provider === OWN_PROVIDER;

function pairsOf(texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    texts.map((text) => {
      const [, name, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
      if (name === undefined || value === undefined) throw new ToolError("usage", "A parameter is written NAME=VALUE.");
      return [name, value];
    }),
  );
}

/** The agent, parameters and timeout of the configured resource that --resource names. */
async function configured(call: ResourceCall, action: Action): Promise<{ subject: Subject; instance: Instance }> {
  const cluster = clusterOf(await call.context.cib.read());
  const named = requireResource(cluster, call.resourceId());
  const resource = named.definition.kind === "clone" ? named.children[0] : named;
  if (resource?.instance === undefined)
    throw failure("unimplemented", `--${action} runs one agent, and ${named.id} has several. Name one of its members.`);
  const { instance } = resource;
  const { primitive } = instance;
  if (primitive.isFenceDevice)
    throw failure("unimplemented", `--${action} does not apply to the fence device ${named.id}. Use stonith_admin.`);

  const node = findNode(cluster, (await optionalSession(call.context))?.hello.node);
  const task = action === "validate" ? "validate-all" : VERBS[action];
  const operation = operationOf(cluster.definitions, primitive, task, 0, node);
  const meta = [...primitive.meta, ...operation.meta].map(([name, value]) => [name.replaceAll("-", "_"), value]);
  const { class: kind, provider, type } = primitive.agent;
  const timeoutMs = call.timeoutMs() ?? operation.timeoutMs;
  const subject = {
    resource: { id: shownId(resource), class: kind, type, ...given({ provider }) },
    parameters: Object.fromEntries(parametersOf(cluster.definitions, primitive, node)),
    meta: { ...Object.fromEntries(meta), ...given({ on_node: node?.name }), timeout: `${timeoutMs}` },
    timeoutMs,
  };
  return { subject, instance };
}

async function runAgent(call: ResourceCall, subject: Subject, action: Action): Promise<Result> {
  const { options, context } = call;
  const { class: kind, provider = "", type } = subject.resource;
  if (isPlugin(subject)) {
    const text = `Only the node can call the plugin ${type}. "systole resource show ${subject.resource.id}" shows its state, and "systole resource stop" stops it.`;
    throw failure("unimplemented", text);
  }

  const level = options.get("validate") || options.get("force-check");
  const parameters = {
    ...subject.parameters,
    ...pairsOf(options.positional),
    ...(level ? { OCF_CHECK_LEVEL: level } : {}),
  };
  const verbosity = options.all("verbose").length;

  return callDirectly(
    { ...subject, id: 1, verb: VERBS[action], intervalMs: 0, parameters },
    {
      directories: kind === "ocf" ? await directoriesFor(provider, type, context) : [],
      socket: context.process().socket,
      environment: {
        ...(verbosity > 0 ? { HA_debug: "1" } : {}),
        ...(verbosity > 1 ? { OCF_TRACE_RA: "1", OCF_TRACE_FILE: "2" } : {}),
      },
      action: action === "validate" ? "validate-all" : undefined,
    },
  );
}

/** Prints the result of the action, and returns the agent's exit code. */
function report(call: ResourceCall, { resource }: Subject, action: Action, result: Result): "ok" | number {
  const { code, reason, stdout, stderr } = result;
  const { class: kind, provider, type } = resource;
  const rsc = call.options.has("agent") ? undefined : call.resourceId();
  const message = resultName(code);

  if (call.isXml) {
    const status = { code: `${code}`, message, execution_code: "0", execution_message: "complete" };
    const outputs = Object.entries({ stdout, stderr }).flatMap(([source, text]) =>
      text === "" ? [] : [textElement("output", { source }, text)],
    );
    const overrides = Object.entries(pairsOf(call.options.positional)).map(([name, value]) =>
      formatXml(element("override", { rsc, name, value })),
    );
    const parts = [
      ...parentElement("overrides", {}, overrides),
      formatXml(element("agent-status", { ...status, reason: reason || undefined })),
      ...(outputs.length === 0 ? [] : parentElement("command", { code: `${code}` }, outputs)),
    ];
    call.printLines(
      parentElement("resource-agent-action", { action, class: kind, type, ...given({ rsc, provider }) }, parts),
    );
  } else {
    const agent = [kind, provider, type].filter((part) => part !== undefined).join(":");
    const outcome = `returned ${code} (${message}${reason === "" ? "" : `: ${reason}`})`;
    const head = `Operation ${action}${rsc === undefined ? "" : ` for ${rsc}`} (${agent}) ${outcome}`;
    call.printLines([head, ...[stdout, stderr].filter((text) => text !== "")]);
  }

  return code === 0 ? "ok" : code;
}

export const validate: Handler = async (call) => {
  const subject = call.options.has("class", "provider", "agent")
    ? described(call)
    : (await configured(call, "validate")).subject;
  if (subject.resource.class !== "ocf")
    throw failure(
      "unimplemented",
      "Only OCF agents can validate their parameters. For a fence device, use stonith_admin.",
    );
  const result = isPlugin(subject) ? await validatePlugin(call, subject) : await runAgent(call, subject, "validate");
  return report(call, subject, "validate", result);
};

/** The agent and parameters that --class, --provider, --agent and --option describe. */
function described(call: ResourceCall): Subject {
  const { options } = call;
  const kind = options.get("class");
  const provider = options.get("provider");
  const type = options.get("agent");
  if (options.has("resource"))
    throw new ToolError("usage", "Name either a resource, or an agent with --class, --provider and --agent.");
  if (kind === undefined || type === undefined || (kind === "ocf") !== (provider !== undefined))
    throw new ToolError("usage", "Name the agent with --class and --agent, and an OCF agent also with --provider.");
  return {
    resource: { id: "test", class: kind, type, ...given({ provider }) },
    parameters: pairsOf(options.all("option")),
    meta: {},
    timeoutMs: call.timeoutMs() ?? DEFAULT_TIMEOUT_MS,
  };
}

/** Checks the parameters as a change of the configuration would. */
async function validatePlugin(call: ResourceCall, { resource, parameters }: Subject): Promise<Result> {
  const pairs = Object.entries({ ...parameters, ...pairsOf(call.options.positional) }).map(([name, value], at) =>
    element("nvpair", { id: `parameter-${at}`, name, value }),
  );
  const primitive = element("primitive", { ...resource, id: baseId(resource.id) }, [
    element("instance_attributes", { id: "parameters" }, pairs),
  ]);
  const configuration = element("configuration", {}, [element("resources", {}, [primitive])]);
  const session = await optionalSession(call.context);
  const problems =
    session === undefined
      ? await checkUse(configuration, bundledManifest)
      : (await session.call("cib-check", { configuration }, { timeoutMs: CHECK_TIMEOUT_MS })).problems;
  // Keep only what keeps the primitive from running: no problem of the whole cluster or of its clone, and no risk.
  const texts = problems
    .filter(({ code, path }) => path.includes("/primitive") && code !== "clone-meta" && code !== "unsafe-setting")
    .map(({ text }) => `${text}\n`);
  return { code: texts.length === 0 ? 0 : OCF.notConfigured, reason: "", stdout: "", stderr: texts.join("") };
}

const runOnly =
  (action: Action): Handler =>
  async (call) => {
    const { subject } = await configured(call, action);
    return report(call, subject, action, await runAgent(call, subject, action));
  };

export const check = runOnly("force-check");
export const stop = runOnly("force-stop");

export const start: Handler = async (call) => {
  const session = await call.liveSession("force-start");
  const { subject, instance } = await configured(call, "force-start");
  if (isPlugin(subject)) return report(call, subject, "force-start", await startByCluster(call, session, instance));
  await refuseSecondCopy(session, instance);
  const result = await runAgent(call, subject, "force-start");
  const exit = report(call, subject, "force-start", result);
  await sendRequest(session, { request: "cleanup", resource: subject.resource.id, node: session.hello.node });
  call.inform([
    `The cluster probes ${subject.resource.id} now. Unless it is unmanaged, it is stopped if it may not run here.`,
  ]);
  return exit;
};

async function refuseSecondCopy(session: Session, instance: Instance): Promise<void> {
  const report = await session.call("status", { pending: true }, { timeoutMs: QUERY_TIMEOUT_MS });
  const now = new Snapshot(report.cib, statusOfReport(report));
  const { id } = instance.primitive;
  const refuse = (why: string): ToolError => failure("unsafe", `Not started: ${why}, and ${id} must not run twice.`);
  if (report.standing?.primary !== true) throw refuse("this node has no quorum");
  const unclean = now.status.nodes.find(({ state }) => state === "unclean");
  if (unclean !== undefined) throw refuse(`the state of the resources on ${unclean.name} is unknown`);
  const isBusy = report.pending?.complete === false || report.pending?.resources.map(baseId).includes(id);
  if (isBusy || now.planned(id).actions.some(({ operation }) => operation !== "notify"))
    throw refuse("the cluster is working on it");

  const { definition, pool } = instance.service;
  const elsewhere = [...new Set(now.active(id).map(({ node }) => node))].filter((node) => node !== report.node.name);
  // An anonymous clone may run as many copies as it has instances. Any other resource may run once.
  const room = definition.kind === "clone" && pool?.unique === false ? pool.size : 1;
  if (elsewhere.length >= room) throw refuse(`it is active on ${elsewhere.join(", ")}`);
}

/**
 * Starts a plugin's resource by clearing its failures, so that the cluster tries again. The cluster chooses the node.
 */
async function startByCluster(call: ResourceCall, session: Session, { primitive }: Instance): Promise<Result> {
  const { id, meta } = primitive;
  await checkDebugStart(session, id);
  if (roleLimitOf(meta) === "Stopped")
    throw failure(
      "unimplemented",
      `${id} is disabled, and only the cluster can start a plugin. Use "systole resource debug-start ${id}".`,
    );

  await cleanupResources(session, id);
  const work = await awaitIdle(session, call.timeoutMs() ?? START_TIMEOUT_MS);
  if (work.length > 0) throw failure("timeout", `The cluster has not finished: ${work.join(", ")}`);

  const report = await queryReport(session);
  const now = new Snapshot(report.cib, statusOfReport(report));
  const nodes = now.running(id).map(({ node }) => node);
  if (nodes.length > 0)
    return { code: 0, reason: "", stdout: `The cluster has started it on ${nodes.join(", ")}.`, stderr: "" };
  const failed = failuresIn(now).filter(({ resource }) => resource === id);
  const stderr = [...failed.map(failureText), `"systole resource why ${id}" shows more.`].join("\n");
  return { code: failed.length > 0 ? 1 : OCF.notRunning, reason: "", stdout: "", stderr };
}
