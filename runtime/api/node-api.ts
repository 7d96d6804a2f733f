// The handlers of the control API. protocol/control/schema.ts describes each method. A caller with the role `change` is
// an administrator; any other is read-only, and gets redacted responses. Handlers that few nodes need are imported at
// their first use.

import { setImmediate as nextTurn } from "node:timers/promises";
import { stepsOfReport } from "../advice/status/status-of-report.ts";
import { recordedWho } from "../client/caller.ts";
import { membershipOf } from "../client/cluster/membership.ts";
import { withRedactedTexts } from "../client/redacted.ts";
import { applyEdits } from "../kernel/cib/edits.ts";
import { childNamed, type Element, withChildren } from "../kernel/cib/element.ts";
import { versionOf } from "../kernel/cib/version.ts";
import type { NodeId } from "../kernel/membership/view.ts";
import type { ChangeRequest } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { FEATURES } from "../kernel/release.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { isUnfenced } from "../model/cib/unfenced-mode.ts";
import { hasNodeParameters } from "../model/files/configured.ts";
import { mayRunRelease } from "../model/node-releases.ts";
import { webTokens } from "../model/records/web-tokens.ts";
import { twoNodesProblems } from "../model/two-nodes.ts";
import type { Diagnostic } from "../model/validate/diagnostic.ts";
import { expandedSize } from "../model/validate/expansion.ts";
import { nodeName } from "../model/values/wording.ts";
import { watchdogTimeoutProblems } from "../model/watchdog-timeout.ts";
import { foreignManagerProblems } from "../node/diagnostics/foreign-cluster-manager.ts";
import type { Redactor } from "../node/diagnostics/redactor.ts";
import { eventFilter } from "../node/events/event-history.ts";
import type { FileReplica } from "../node/files/replica.ts";
import type { TransportReport } from "../node/network/worker-protocol.ts";
import type { NodeHost } from "../node/node-host.ts";
import { collectActivity } from "../node/rpc/activity.ts";
import { collectEvents } from "../node/rpc/events.ts";
import { collectHealthChecks } from "../node/rpc/health-check.ts";
import { collectLinks } from "../node/rpc/links.ts";
import { collectLogLevels } from "../node/rpc/log-level.ts";
import { collectObservations } from "../node/rpc/observations.ts";
import { collectPending } from "../node/rpc/pending.ts";
import { collectTrials } from "../node/rpc/plugin-trial.ts";
import { collectPowers } from "../node/rpc/power-status.ts";
import { collectRemoteOutput, collectRemoteTrials, findRemoteRoute } from "../node/rpc/remote-nodes.ts";
import type { SecretReplica } from "../node/secrets/replica.ts";
import { documentAt, historyOf } from "../node/store/history.ts";
import { epochMs } from "../os/clock.ts";
import { runInSlices } from "../os/concurrency.ts";
import { SystoleError } from "../os/errors.ts";
import { momentNow } from "../os/time-zone.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import { PluginError } from "../plugin-host/plugin-error.ts";
import type { MethodAccess } from "../protocol/control/method.ts";
import { API, API_LIMITS, type ApiParams, type ApiResult, type StatusReport } from "../protocol/control/schema.ts";
import type { MachineResult } from "../protocol/peer/health-check.ts";
import { quorumUnder } from "../services/validation.ts";
import type { Caller } from "./access.ts";
import type { HandledMethod } from "./acl/limited.ts";
import { AgentChanges } from "./agent-changes.ts";
import { handleAgentRequest } from "./agent-requests.ts";
import { alertProgramProblems } from "./alert-check.ts";
import { withBoothAsAgent } from "./booth-access.ts";
import { ChangeCheck, mayAffectAgents } from "./change-check.ts";
import { fencingBoard } from "./fencing-board.ts";
import { fileHandlers } from "./files/handlers.ts";
import type { Invitations } from "./invitations.ts";
import type { RemoteInvitations } from "./joining/remote-invitations.ts";
import { nodeAddressProblems } from "./node-addresses.ts";
import type { Reporting } from "./observers/attach.ts";
import { operatorHandlers, refuseWhenStopping } from "./operator-actions.ts";
import { redactedFile } from "./redacted.ts";
import { secretHandlers, unknownSecretProblems } from "./secrets.ts";
import type { ApiHandlers } from "./server.ts";
import { type StatusDeps, statusOf } from "./status-report.ts";
import type { ViewFormation } from "./view-formation.ts";

const loadMembers = () => import("./members.ts");

export interface NodeApiDeps extends StatusDeps {
  readonly reporting: Reporting;
  readonly redactor: Redactor;
  readonly replica: Pick<SecretReplica, "value" | "values">;
  readonly contents: Pick<FileReplica, "add" | "read" | "stageOn">;
  readonly invitations: () => Promise<Invitations>;
  readonly remoteInvitations: () => Promise<Pick<RemoteInvitations, "invite" | "revoke">>;
  readonly formation: ViewFormation;
}

export function nodeApi(deps: NodeApiDeps): ApiHandlers {
  const { host, config, invitations, remoteInvitations } = deps;
  const check = new ChangeCheck({ host, findProblems: (configuration) => findProblems(deps, configuration) });
  const agentChanges = new AgentChanges(host);

  const handlers: ApiHandlers = withAdmission(host, {
    ...readHandlers(deps),
    ...operatorHandlers(host, config.self.name, check, (...request) => fileRefusal(deps, ...request)),
    ...pluginHandlers(deps),
    ...secretHandlers(deps),
    ...fileHandlers(deps),
    "agent-request": (request) => {
      if (request.call.verb === "action" || request.call.verb === "reload") refuseWhenStopping(host);
      return handleAgentRequest({ ...deps, findRemote: (node) => findRemoteRoute(host, node) }, request);
    },
    backup: () => ({ cluster: config.cluster, primary: host.standing?.primary === true, snapshot: host.stored }),
    "backup-settings": async () => (await import("./backup.ts")).exportSettings(deps),
    "backup-plugin": async ({ sha512 }) => (await import("./backup.ts")).exportPlugin(deps, sha512),
    "backup-keys": async (request, caller) => (await import("./backup.ts")).exportKeys(deps, request, caller),
    availability: ({ sinceEpochMs }, caller) => availabilityFor(deps, sinceEpochMs, caller),
    membership: async (_, caller) => membershipOf(await handlers.status({}, caller)),
    // If ACLs apply to the caller, acl/gate.ts answers instead.
    "acl-check": () => ({}),
    "cib-check": async ({ configuration, plugins: candidates }, caller) => ({
      // Only administrators may name candidate plugins, because reading a bundle starts a process.
      problems: [
        ...(await findProblems(deps, configuration, caller.role === "change" ? candidates : [])),
        // Only for administrators, because this check reveals which files exist.
        ...(caller.role === "change" ? await alertProgramProblems(deps.plugins, configuration, host.cib) : []),
        ...quorumProblems(deps, withChildren(deps.host.cib, [configuration])).map(
          ({ command: _, ...problem }) => problem,
        ),
        ...watchdogTimeoutProblems(withChildren(deps.host.cib, [configuration]), momentNow(), config),
      ],
    }),
    survey: async ({ calls }) => (await import("../node/rpc/surveys.ts")).collectSurveys(host, config, calls),
    preflight: async (params) => (await import("../node/rpc/surveys.ts")).preflightOn(host, config, params),
    "unit-inspect": async (params) => {
      const all = await host.rpc.callAll("unit", params);
      return {
        nodes: all.flatMap(({ from, result }) => (result ? { node: nodeName(config.nodes, from), ...result } : [])),
      };
    },
    "service-check": async (query) => (await import("../node/rpc/service-check.ts")).relayCheck(host.rpc, query),
    "cluster-tool": async (query, caller) => {
      const { runClusterTool } = await import("./cluster-tool.ts");
      return runClusterTool(withBoothAsAgent(query, caller), caller, { ...handlers, ...deps, agentChanges });
    },
    links: async () => ({ transport: config.transport.name, nodes: await collectLinks(host.rpc, config.nodes) }),
    "log-level": (params) => collectLogLevels(host, config.nodes, params),
    "log-level-set": (params) => collectLogLevels(host, config.nodes, params),
    "resource-output": async (query) =>
      (await collectRemoteOutput(host, query)) ??
      (await (await import("../node/rpc/output.ts")).collectOutput(host.rpc, config.nodes, query)),
    "web-tokens": () => ({ ...webTokens(host.cib), hasQuorum: host.standing?.quorate === true }),
    "alert-test": async ({ id }) => ({ sent: await (await import("./alert-test.ts")).testAlert(deps, id) }),
    "member-list": async () => ({ nodes: (await loadMembers()).listMembers(deps) }),
    "member-add": async (request) => (await loadMembers()).addMember(deps, request),
    "member-remove": async (request) => (await loadMembers()).removeMember(deps, request),
    "member-address": async (request) => (await loadMembers()).changeAddresses(deps, request),
    "quorum-mode": async (request) => (await import("./quorum-mode.ts")).changeMode(deps, request),
    "member-replace": async (request) => (await invitations()).replace(request),
    "key-change": async (request) => (await loadMembers()).changeKey(deps, request),
    invite: async (request) => (await invitations()).invite(request),
    "remote-invite": async (request) => (await remoteInvitations()).invite(request),
    "remote-revoke": async (request) => (await remoteInvitations()).revoke(request),
  });
  return handlers;
}

/** Adds to each handler what the table of methods demands: the refusal while the node stops, and the verified `who`. */
export function withAdmission(host: Pick<NodeHost, "stopping">, handlers: ApiHandlers): ApiHandlers {
  const admitting =
    <Method extends HandledMethod>(method: Method) =>
    (params: ApiParams<Method>, caller: Caller) => {
      const { isRefusedWhileStopping }: MethodAccess = API[method].access;
      if (isRefusedWhileStopping) refuseWhenStopping(host);

      const claimed: unknown = Reflect.get(params, "who");
      const verified = typeof claimed === "string" ? { who: recordedWho(claimed, caller.user) } : {};
      return handlers[method]({ ...params, ...verified }, caller);
    };

  const methods = Object.keys(API).filter((method): method is HandledMethod => method in handlers);
  return { ...handlers, ...Object.fromEntries(methods.map((method) => [method, admitting(method)])) };
}

/** The releases below `FEATURES.acceptingParameters`. Offline and remote nodes count too, and have no level. */
function hasOlderNodes({ host }: NodeApiDeps): boolean {
  return mayRunRelease(host.cib, /^0\.[0-4]\./);
}

/** Only a change that touches files or credentials loads their admission. */
async function fileRefusal(deps: NodeApiDeps, { id, edits }: ChangeRequest, force: boolean, { isGone }: Caller) {
  const { cib, stored } = deps.host;
  if (!edits.some(mayAffectAgents)) return undefined;

  // A request that is committed already is not refused when it is repeated. The coordinator refuses invalid edits.
  const edited = stored.recentRequests.some((request) => request.id === id) ? undefined : applyEdits(cib, edits);
  if (edited?.ok !== true || !hasNodeParameters(edited.cib)) return undefined;

  const { refuseFiles } = await import("./files/admission.ts");
  return await refuseFiles(
    deps,
    { before: cib, after: edited.cib },
    { force, hasOlderNodes: hasOlderNodes(deps), isGone },
  );
}

function pluginHandlers(deps: NodeApiDeps) {
  const { plugins } = deps;
  return {
    "plugin-list": async () => ({ plugins: await plugins.list() }),
    "plugin-describe": async ({ name }) => {
      const found = await plugins.describe(name);
      if (found.length > 0) return { plugins: found };
      throw new SystoleError("not-found", `There is no plugin "${name}" on this node.${await plugins.hintFor(name)}`);
    },
    "plugin-drop-ins": async () => ({ dropIns: await plugins.dropIns.list() }),
    "plugin-drop-in": ({ file }) => dropInBundle(plugins, file),
    "plugin-reload": ({ path }) => withPluginErrors(plugins.reloadTrusted(path)),
    "plugin-offer": async ({ bytes, signatures }) => {
      const offer = await withPluginErrors(
        plugins.trust.offer(Uint8Array.from(Buffer.from(bytes, "base64")), signatures),
      );
      // A node below `FEATURES.networkCapability` could not load it.
      if (offer.plugin.permissions["network"] === undefined || !hasOlderNodes(deps)) return offer;
      const text = `A node may still run 0.4.0, which does not know the permission network of ${offer.plugin.name}. Upgrade all nodes first.`;
      throw new SystoleError("node-too-old", text);
    },
    "plugin-version": async ({ sha512 }) => ({
      plugins: [await withPluginErrors(plugins.trust.versions.describe(sha512))],
    }),
    "plugin-verify": async () => ({ plugins: await withPluginErrors(plugins.trust.verify()) }),
    "plugin-prove": (trial) => withPluginErrors(trialOnAllMembers(deps, trial)),
    "plugin-calls": async ({ kind, name, after }) => {
      const { calls, last } = await plugins.callsAfter(kind, name, after);
      return { calls: [...calls], last };
    },
  } satisfies Partial<ApiHandlers>;
}

/** Handlers whose responses are redacted for read-only callers. */
function readHandlers(deps: NodeApiDeps) {
  const { host, config, redactor } = deps;
  const visibleCib = async (cib: Element, caller: Caller): Promise<Element> =>
    caller.role === "change" ? cib : await redactor.for(caller).redactCib(cib);
  const redacted = async <Result extends object>(response: Result, caller: Caller): Promise<Result> =>
    caller.role === "change"
      ? response
      : withRedactedTexts(response, await redactor.for(caller).textRedactor(host.cib));
  const statusReport = async (network: TransportReport, caller: Caller): Promise<StatusReport> => {
    const report = { readiness: deps.reporting.readiness(), ...statusOf(deps, network) };
    return await redacted({ ...report, cib: await visibleCib(report.cib, caller) }, caller);
  };

  return {
    status: async (params, caller) => {
      const pending = params.pending ? await collectPending(host) : undefined;
      const network = await deps.network.report();
      await deps.formation.settled();
      return { ...(await statusReport(network, caller)), ...given({ pending }) };
    },
    // It does not wait for a view: its readers show that one is forming, and pace themselves by its response time.
    overview: async (_, caller) =>
      await runInSlices(stepsOfReport(await statusReport(await deps.network.report(), caller))),
    "cib-query": async ({ section }, caller) => queryCib(await visibleCib(host.cib, caller), section),
    "cib-history": async ({ limit }, { role }) => {
      const response = { changes: historyOf(host, limit) };
      return role === "change" ? response : withRedactedTexts(response, await redactor.historyRedactor(host.cib));
    },
    "cib-document": async ({ number }, caller) => {
      const { version, element } = documentAt(host, number);
      return { version, element: await visibleCib(element, caller) };
    },
    why: async ({ resource }, caller) => ({
      placements: await deps.reporting.why(resource, await visibleCib(host.cib, caller)),
      ...given({ standing: host.standing }),
    }),
    events: async (query, caller) => {
      const redact = caller.role === "change" ? undefined : await redactor.for(caller).historyRedactor(host.cib);
      const found = await collectEvents(host.rpc, query, (id) => nodeName(config.nodes, id));
      // A match in a part that only this redaction removes would reveal that part, so filter again.
      const { events } = redact === undefined ? found : withRedactedTexts(found, redact);
      return { events: events.filter(eventFilter(query)), silent: found.silent };
    },
    accounts: async () => {
      const [all, redact] = await Promise.all([host.rpc.callAll("account", {}), redactor.historyRedactor(host.cib)]);
      const nodes = [];
      for (const { from, result } of all) {
        await nextTurn();
        nodes.push({
          node: nodeName(config.nodes, from),
          ...given({ files: result?.files.map((file) => redactedFile(file, redact)) }),
        });
      }
      return { nodes };
    },
    activity: async (_, caller) =>
      await redacted(given({ activity: await collectActivity(host.rpc, host.standing) }), caller),
    fencing: async (_, caller) => {
      const powers = await collectPowers(host.rpc);
      await deps.reporting.devicesRead();
      return await redacted(fencingBoard(config.nodes, powers, host.cib), caller);
    },
    observations: async (_, caller) => {
      const members = await collectObservations(host.rpc, host.standing?.view, (id) => nodeName(config.nodes, id));
      return await redacted({ observations: members.map(({ observation }) => observation) }, caller);
    },
    checkup: async (options, caller) => await redacted({ nodes: await healthChecks(deps, options) }, caller),
  } satisfies Partial<ApiHandlers>;
}

async function availabilityFor({ host, reporting, redactor }: NodeApiDeps, sinceEpochMs: number, caller: Caller) {
  const record = await reporting.availability(sinceEpochMs);
  if (caller.role === "change") return record;
  const redact = await redactor.for(caller).historyRedactor(host.cib);
  return withRedactedTexts(record, redact);
}

/** @throws SystoleError `request-too-large` */
async function findProblems(
  deps: NodeApiDeps,
  configuration: Element,
  candidates: readonly string[] = [],
): Promise<Diagnostic[]> {
  if (expandedSize(configuration) > API_LIMITS.checkedElements) {
    const text = `With its templates and id-refs expanded, the configuration has more than ${API_LIMITS.checkedElements} elements, so it was not checked. Check what generated it.`;
    throw new SystoleError("request-too-large", text);
  }
  await nextTurn();

  const manifests = await withPluginErrors(
    Promise.all(candidates.map((sha512) => deps.plugins.trust.versions.manifestOf(sha512))),
  );
  return [
    ...foreignManagerProblems(configuration),
    ...nodeAddressProblems(configuration, deps.config),
    ...unknownSecretProblems(configuration, deps.host.cib),
    ...(await deps.plugins.check(configuration, deps.config.transport.name, manifests, hasOlderNodes(deps))),
  ];
}

/**
 * The problems of a two-node cluster's quorum rules. `wanted`: the CIB whose fencing settings count. The unfenced mode
 * counts if either CIB has it, because applying a configuration without it does not end it.
 */
function quorumProblems({ host, config }: NodeApiDeps, wanted = host.cib) {
  const unfenced = isUnfenced(wanted) || isUnfenced(host.cib);
  const isFencingDisabled = !propertiesOf(wanted, momentNow()).fencingEnabled;
  // A node that is being added has no vote in the CIB yet.
  const quorum = { ...quorumUnder(host.cib, config.quorum), nodes: config.nodes, unfenced };
  return twoNodesProblems({ quorum, isFencingDisabled }, host.standing?.view);
}

/** @throws SystoleError `not-found` */
function dropInBundle(plugins: PluginHost, file: string): ApiResult<"plugin-drop-in"> {
  const found = plugins.dropIns.bundle(file);
  if (found === undefined)
    throw new SystoleError(
      "not-found",
      `${file} is not offered by this node. "systole plugin list" shows its drop-ins.`,
    );
  const { bytes, source, version, signatures } = found;
  return { bytes: Buffer.from(bytes).toString("base64"), source, signatures: [...signatures], ...given({ version }) };
}

/** A faulty plugin is an expected failure, not a bug of the node. */
async function withPluginErrors<Result>(work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof PluginError ? new SystoleError("plugin-invalid", error.message) : error;
  }
}

/**
 * Collects each member's health check. An option is sent only to a member whose feature level has it. The problems of
 * the quorum rules count as this node's.
 */
async function healthChecks(
  deps: NodeApiDeps,
  { asksScripts, renewsOnly }: ApiParams<"checkup">,
): Promise<ApiResult<"checkup">["nodes"]> {
  const { host, config } = deps;
  const ofQuorum = quorumProblems(deps).map(
    ({ text, command }): MachineResult => ({
      code: "pair-without-quorum",
      topic: "cluster",
      text,
      command: command ?? `vi ${config.file}`,
    }),
  );

  const levelOf = (node: NodeId) => host.standing?.view.members.find(({ id }) => id === node)?.featureLevel ?? 0;
  const all = await collectHealthChecks(host.rpc, epochMs, (node) => ({
    ...(asksScripts && { asksScripts }),
    ...(renewsOnly && levelOf(node) >= FEATURES.bareRenewals && { renewsOnly }),
    ...(levelOf(node) < FEATURES.unaskedCodes && { wantsCodes: true }),
  }));
  return all.map(({ from, answer: response }) => ({
    node: nodeName(config.nodes, from),
    ...given({
      answer: response && {
        ...response,
        findings: [...response.findings, ...(from === config.self.id ? ofQuorum : [])],
      },
    }),
  }));
}

/**
 * Runs the trial of a new plugin version on all members and remote nodes concurrently: each runs it beside the current
 * version, and compares their results. An absent node runs its own trial when it joins.
 */
async function trialOnAllMembers(
  { host, plugins, config }: NodeApiDeps,
  trial: ApiParams<"plugin-prove">,
): Promise<ApiResult<"plugin-prove">> {
  const others = collectTrials(host.rpc, trial);
  const remotes = collectRemoteTrials(host, trial);
  const local = await plugins.trust.prove(trial);
  const results = await others;
  const ofMembers = config.nodes
    .filter(({ id }) => id !== config.self.id)
    .map(({ id, name }) => {
      const text = "it is not in the cluster now. When it joins, it tests the new version before it uses it.";
      const { state = "absent" as const, text: result = text } = results.find((entry) => entry.id === id) ?? {};
      return { node: name, state, text: result };
    });
  const nodes = [...ofMembers, ...(await remotes)];
  const good = local.good && nodes.every(({ state }) => state === "proven" || state === "absent");
  return { ...local, good, nodes };
}

function queryCib(cib: Element, section: "configuration" | "status" | undefined): ApiResult<"cib-query"> {
  const element = section === undefined ? cib : childNamed(cib, section);
  if (element === undefined) {
    throw new SystoleError(
      "not-found",
      `The CIB has no section "${section}" yet. Ask again when the node has joined the cluster.`,
    );
  }
  return { version: versionOf(cib), element };
}
