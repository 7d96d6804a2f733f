// Performs the calls of resource agents. The dispatcher (services/start-records/) decides what to invoke; this file
// resolves the secrets of each invocation, and hands it to a plugin or a script.
//
// A call, such as "stop web", may take several invocations (runs) of the agent. A start record says with which agent
// and parameters a resource was started here. A watch triggers a monitor at an event such as the exit of a process
// (watches.ts). `isNative` is true for a plugin. ../README.md follows one call.

import { AgentError, isAgentError } from "../../../sdk/errors.ts";
import { parseWatches, type Watch } from "../../../sdk/watch.ts";
import { oneLine } from "../../model/one-line.ts";
import { linkWait } from "../../os/clock.ts";
import { errorText } from "../../os/errors.ts";
import { asOperation } from "../../os/processes/operation-groups.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";
import { UNRECORDED_MONITOR } from "../../services/calls.ts";
import { isNative } from "../../services/executor/ocf.ts";
import { placementOf } from "../../services/executor/placement-meta.ts";
import { type Dispatch, Dispatcher } from "../../services/start-records/dispatcher.ts";
import type { Attempt, Invocation, Obstacle } from "../../services/start-records/invocation.ts";
import { readingOf } from "../../services/start-records/readings.ts";
import { agentName, type StartRecords } from "../../services/start-records/records.ts";
import { isStarting } from "../../services/start-records/starts.ts";
import type { ResolvedParameters } from "../catalogue/secret-references.ts";
import type { FilesGate } from "../files/gate.ts";
import type { ConfiguredValue } from "../types.ts";
import type { CallPlan } from "./calls.ts";
import { type DescribeService, TimeoutDiagnosis, withCause } from "./failure-cause.ts";
import type { InstanceDeps } from "./instance.ts";
import { followMovedSecrets } from "./moved-secrets.ts";
import { endThroughShortage, isNodeBroken, monitorThroughShortage } from "./obstacles.ts";
import { type AgentSource, failureOutcome, PluginAgents } from "./plugin-agents.ts";
import { SecretValues, type Values } from "./secret-values.ts";
import { openStartRecords } from "./started.ts";
import { withinShare } from "./time-share.ts";
import type { Watched, Watches } from "./watches.ts";

/** Runs the agents of the built-in classes. */
export interface ScriptRunner {
  serves(resource: AgentCall["resource"]): boolean;
  /** Invokes the resource's script or system service. Rejects with AgentError if it cannot run here. */
  run(invocation: Invocation, resolved: ResolvedParameters<string>, signal: AbortSignal): Promise<Attempt>;
  /** Hands a service back to the system. `parameters`: those of its start. */
  release?(resource: AgentCall["resource"], parameters: AgentCall["parameters"], signal: AbortSignal): Promise<void>;
  /** What the resource's script has printed last, while it runs. */
  describe(resource: string): string | undefined;
  watchesOf(resource: AgentCall["resource"]): readonly Watch[];
}

/** Verbs after which the service is not meant to run here. */
const ENDING: ReadonlySet<AgentCall["verb"]> = new Set(["stop", "migrateTo"]);

export class AgentCalls {
  readonly #deps: InstanceDeps;
  readonly #records: StartRecords;
  readonly #dispatcher: Dispatcher;
  readonly #plugins: PluginAgents;
  readonly #scripts: ScriptRunner | undefined;
  readonly #watches: Watches | undefined;
  readonly #files: FilesGate | undefined;
  readonly #secrets: SecretValues;
  readonly #warnedOfWatch = new Set<string>();
  /**
   * The plugin that was last invoked for each resource that may run. The start record does not suffice: it may lack the
   * plugin's name, or be missing on the disk.
   */
  readonly #invoked = new Map<string, string>();

  constructor(plugins: AgentSource, deps: InstanceDeps, scripts?: ScriptRunner, watches?: Watches, files?: FilesGate) {
    this.#deps = deps;
    this.#records = openStartRecords(deps.states);
    this.#secrets = new SecretValues(this.#records, deps);
    this.#dispatcher = new Dispatcher(this.#records, (resource) => deps.cluster?.operationParameters?.(resource));
    this.#plugins = new PluginAgents(plugins, deps);
    this.#scripts = scripts;
    this.#watches = watches;
    this.#files = files;
  }

  /** Whether the resource was started or found here, and not seen stopped since. */
  mayRun(resource: string): boolean {
    return this.#records.mayRun(resource);
  }

  /** Whether any resource of this plugin may run here. */
  hasResources(plugin: string): boolean {
    for (const [resource, invoked] of this.#invoked) if (invoked === plugin && this.mayRun(resource)) return true;
    return this.#records.resources().some((resource) => isNative(resource) && resource.type === plugin);
  }

  followMovedSecrets(configuredValue: ConfiguredValue): Promise<void> {
    return followMovedSecrets(this.#records, configuredValue, this.#secrets);
  }

  get records(): Pick<StartRecords, "of" | "all" | "resources"> {
    return this.#records;
  }

  neededSecrets(): ReadonlySet<string> {
    return this.#secrets.needed();
  }

  plan(call: AgentCall): CallPlan<AgentOutcome> {
    const dispatch = this.#dispatcher.dispatch(call);
    const diagnosis = new TimeoutDiagnosis();
    return {
      subject: call.resource.id,
      plugin: agentName(call.resource),
      perform: (signal) => {
        const { id } = call.resource;
        const describe: DescribeService = async () =>
          this.#scripts?.describe(id) ?? (await this.#deps.daemons.describe(id));
        diagnosis.watch(call, signal, describe, (cause) => this.#deps.onDiagnosis?.(call.id, cause));
        const run = () => this.#secrets.during(id, (values) => this.#perform(call, dispatch, values, signal));
        // Any verb but a monitor may leave processes running, which `asOperation` tracks.
        return call.verb === "monitor" ? run() : asOperation(id, run);
      },
      failed: failureOutcome,
      timedOut: (reason) => {
        this.#report(call, undefined);
        return dispatch.interrupted({ outcome: "timeout", reason: diagnosis.explain(reason) });
      },
      aborted: (reason) => dispatch.interrupted({ outcome: "unknown", reason }),
    };
  }

  /** Runs the dispatcher's steps until it returns the outcome. A step asks either for secrets or for an invocation. */
  async #perform(call: AgentCall, { steps }: Dispatch, values: Values, signal: AbortSignal): Promise<AgentOutcome> {
    const { id } = call.resource;
    const endsMs = linkWait.postpone(performance.now() + call.timeoutMs);
    const record = this.#records.of(id);
    const hadFailedReload = record?.failedReload !== undefined;

    const isMonitor = call.verb === "monitor";
    let step = steps.next();
    while (step.done !== true) {
      if (!("call" in step.value)) {
        const readings = await this.#secrets.read(id, step.value, values);
        if (signal.aborted) return failureOutcome(signal.reason);
        step = steps.next(readings);
        continue;
      }

      const attempt = await this.#attempt({ ...step.value, isMonitor }, values, signal, endsMs());
      // The next operation may have begun, and a late answer must not change its record.
      if (signal.aborted) return attempt.outcome;
      step = steps.next(attempt);
    }

    this.#report(call, step.value.report);
    // Withdraws the error of a failed reload here, because the resource may have no recurring monitor that would.
    if (hadFailedReload && this.#records.of(id)?.failedReload === undefined)
      this.#deps.onReport?.(id, step.value.report);

    // Frees the caches of a stopped resource. Most resources are probed once on most nodes, and never called again.
    if (!this.#records.mayRun(id)) {
      this.#watches?.end(id);
      this.#plugins.forget(id);
      this.#invoked.delete(id);
    }
    if (call.verb === "release") await this.#release(call, record?.parameters ?? {}, signal);

    const { daemons } = this.#deps;
    const { outcome } = step.value;
    return daemons.has(id)
      ? await withCause(call, outcome, () => daemons.describe(id, outcome.reason), endsMs())
      : outcome;
  }

  /**
   * Hands a service back to the system. Nobody reads the outcome of a release, so a failure is reported as an event.
   */
  async #release({ resource }: AgentCall, parameters: AgentCall["parameters"], signal: AbortSignal): Promise<void> {
    await this.#scripts?.release?.(resource, parameters, signal).catch((error: unknown) => {
      const text = `${resource.id} is released, but its unit may still have Restart=no: ${oneLine(errorText(error))}`;
      this.#deps.onEvent({ kind: "plugin", code: "plugin-report", text, severity: "warning", resource: resource.id });
    });
  }

  #attempt(invocation: Invocation, values: Values, signal: AbortSignal, endsMs: number): Promise<Attempt> {
    const { verb, resource } = invocation.call;
    const run = () => this.#invoke(invocation, values, signal, endsMs);
    if ((verb === "stop" || verb === "demote") && this.mayRun(resource.id)) return endThroughShortage(run);
    if (verb !== "monitor") return run();

    const wasPromoted = this.#records.of(resource.id)?.state === "promoted";
    const hasDied = () => this.#hasDied(resource.id, signal);
    return monitorThroughShortage({ run, hasDied, wasPromoted, signal, endsMs });
  }

  /**
   * Makes one invocation. An error before the agent has begun is no answer of the agent, and is returned as an obstacle
   * (services/start-records/obstacles.ts).
   */
  async #invoke(invocation: Invocation, values: Values, signal: AbortSignal, endsMs: number): Promise<Attempt> {
    const { verb, resource } = invocation.call;
    let hasBegun = false;
    const begin: Invocation["begin"] = (terms) => {
      invocation.begin(terms);
      hasBegun = true;
      // The watches end only when the agent really begins, so that a service whose agent cannot be called stays
      // watched.
      if (ENDING.has(verb)) this.#watches?.end(resource.id);
      else if (verb !== "monitor" && verb !== "notify") this.#watches?.invalidate(resource.id);
    };

    const resolved = this.#secrets.resolve(invocation, values);
    const run = (prepared: Invocation) =>
      withinShare(prepared, signal, endsMs, (...share) => this.#run(resolved, ...share));
    if (isStarting(verb)) await this.#files?.recovered;
    const files = this.#files?.for(invocation.call);
    const attempt = await (files === undefined
      ? run({ ...invocation, begin })
      : (await files).invoke({ ...invocation, begin }, resolved.ofNode ?? {}, signal, run));
    if (signal.aborted || attempt.lacksFiles) return attempt;

    const { outcome } = attempt;
    const isError = outcome.outcome === "unknown" || (outcome.outcome === "error" && outcome.code !== "unimplemented");
    if (isError && (!hasBegun || attempt.obstacle !== undefined))
      return { ...attempt, obstacle: await this.#obstacleTo(invocation.call, outcome.reason, signal) };
    // An agent that may be unable to log in cannot tell whether the service is dead, so the host adds what it knows.
    return invocation.mayBeBlind ? { ...attempt, hasDied: await this.#hasDied(resource.id, signal) } : attempt;
  }

  /**
   * Classifies why an agent could not be called. Usually that says nothing about the service ("agent"). For the monitor
   * of a service that may run, the host looks for proof without the agent: that the service has died, or that the node
   * is broken.
   */
  async #obstacleTo({ verb, resource: { id } }: AgentCall, reason: string, signal: AbortSignal): Promise<Obstacle> {
    if (verb !== "monitor" || !this.mayRun(id)) return "agent";
    if (await this.#hasDied(id, signal)) return "dead-service";
    return (await isNodeBroken(reason, signal)) ? "broken-node" : "agent";
  }

  /** Whether the host itself knows that the service has ended, from a watch or because its daemon is gone. */
  async #hasDied(id: string, signal: AbortSignal): Promise<boolean> {
    const { daemons } = this.#deps;
    if (this.#watches?.hasLost(id)) return true;
    if (!daemons.has(id) || this.#watches?.outlivesDaemon(id)) return false;
    return (await daemons.of(id, signal).adopt()).identity === undefined;
  }

  async #run(
    resolved: ResolvedParameters<string>,
    invocation: Invocation,
    signal: AbortSignal,
    endsMs: number,
  ): Promise<Attempt> {
    const { resource } = invocation.call;
    if (isNative(resource)) this.#invoked.set(resource.id, resource.type);
    try {
      const { listWatches, ...attempt } = isNative(resource)
        ? await this.#plugins.run(invocation, resolved, signal, endsMs)
        : await this.#runScript(invocation, resolved, signal);
      if (invocation.call.verb === "monitor" && readingOf(attempt.outcome) === "active")
        await this.#watch(invocation.call, listWatches, signal);
      return attempt;
    } catch (error) {
      // The system has refused to start the script.
      const isUnstarted = isAgentError(error) && error.systemCode !== undefined;
      return { outcome: failureOutcome(error), ...(isUnstarted && { obstacle: "agent" }) };
    }
  }

  async #runScript(invocation: Invocation, resolved: ResolvedParameters<string>, signal: AbortSignal) {
    const { resource } = invocation.call;
    const scripts = this.#scriptsFor(resource);
    const attempt = await scripts.run(invocation, resolved, signal);
    return { ...attempt, listWatches: async () => scripts.watchesOf(resource) };
  }

  /**
   * Sets up the watches of a running service, if that is due. Never rejects: without them, the service is still polled.
   */
  async #watch(call: AgentCall, list: (() => Promise<unknown>) | undefined, signal: AbortSignal) {
    const { id } = call.resource;
    const { daemons } = this.#deps;
    if (this.#watches?.isDue(id, daemons.has(id)) !== true) return;

    let watched: Watched = { watches: [] };
    let problem: string | undefined;
    try {
      if (daemons.has(id))
        watched = { watches: [], daemon: (await daemons.of(id, signal).adopt()).identity ?? "ended" };
      if (list !== undefined) watched = { ...watched, watches: parseWatches(await list()) };
    } catch (error) {
      problem = oneLine(errorText(error));
    }
    if (signal.aborted) return;

    this.#watches.follow(id, watched);
    if (problem !== undefined)
      this.#retryWatch(id, `The watch of ${agentName(call.resource)} has failed, so ${id} is only polled: ${problem}`);

    // The monitor does not wait: a busy systemd must not fail it.
    this.#orderAtShutdown(call, watched).catch((error: unknown) => {
      if (this.mayRun(id))
        this.#retryWatch(id, `At a shutdown, systemd may stop ${id} too early: ${oneLine(errorText(error))}`);
    });
  }

  /** Keeps systemd from stopping a container or virtual machine before the cluster does (shutdown-order.ts). */
  async #orderAtShutdown({ resource, parameters, meta }: AgentCall, { watches }: Watched): Promise<void> {
    const target =
      agentName(resource) === "ocf:heartbeat:podman"
        ? (parameters["name"] ?? resource.id.replace(":", "-"))
        : watches.flatMap((watch) => ("process" in watch ? watch.process : []));
    if (target.length === 0) return;
    // An unmanaged resource is left alone. The next monitor checks again.
    if (placementOf({ meta }).isUnmanaged) return this.#watches?.invalidate(resource.id);

    await (await import("./shutdown-order.ts")).orderAtShutdown(resource.id, target, this.#deps.childEnvironment);
  }

  /** Makes the next monitor set up the watches again, and warns once for each resource. */
  #retryWatch(resource: string, problem: string): void {
    this.#watches?.invalidate(resource);
    if (this.#warnedOfWatch.has(resource)) return;
    this.#warnedOfWatch.add(resource);
    this.#deps.onEvent({ kind: "plugin", code: "plugin-report", text: problem, severity: "warning", resource });
  }

  #scriptsFor(resource: AgentCall["resource"]): ScriptRunner {
    if (this.#scripts?.serves(resource) === true) return this.#scripts;
    const text = `${resource.id}: this node cannot run ${agentName(resource)}. \`systole plugin list\` shows the available plugins.`;
    throw new AgentError("not-installed", text);
  }

  /** Publishes or withdraws the resource's report. Each monitor, stop and release replaces it, whatever the outcome. */
  #report({ verb, resource, meta }: AgentCall, report: Attempt["report"]): void {
    // Such a monitor only answers a question, and must leave no trace.
    if (UNRECORDED_MONITOR in meta) return;
    if (verb === "monitor" || verb === "stop" || verb === "release") this.#deps.onReport?.(resource.id, report);
  }
}
