// Decides when the files and credentials of a resource are written: before its start, for its reload, in the rounds of
// a standby, and for the trial of a change. A running service keeps its files until a reload has accepted new ones.

import { unitOf } from "../../model/agent-names.ts";
import { baseId } from "../../model/cib/resources.ts";
import {
  changedNodeParameters,
  filesIn,
  isCredentialParameter,
  isFileParameter,
  withdrawnIn,
} from "../../model/files/parameters.ts";
import { BUNDLED_TRAITS } from "../../model/plugins/bundled-traits.ts";
import type { PreflightFinding } from "../../model/records/preflight/suppliers.ts";
import { KeyedQueues } from "../../os/concurrency.ts";
import { createController, unlessAborted, withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { type AgentCall, REQUESTED_RELOAD } from "../../services/calls.ts";
import { isNative } from "../../services/executor/ocf.ts";
import type { Attempt, Invocation } from "../../services/start-records/invocation.ts";
import { hasSucceeded } from "../../services/start-records/readings.ts";
import { agentName, type StartRecords } from "../../services/start-records/records.ts";
import { isStarting } from "../../services/start-records/starts.ts";
import type { PreflightCall } from "../types.ts";
import { Installer, type InstallerDeps } from "./installer.ts";
import { removeCredentials, unreloadableFiles, writeCredentials } from "./systemd.ts";

/** For the files of a round or a trial: 64 MiB on a slow link, or a file system that hangs. */
const INSTALL_TIMEOUT_MS = 60_000;
/** More would not fit into the node's report. */
const MAX_EDITED = 8;

type Parameters = AgentCall["parameters"];
type Run = (invocation: Invocation) => Promise<Attempt>;
type Check = (call: PreflightCall, signal: AbortSignal) => Promise<PreflightFinding>;

const always = () => true;
const nothing = async () => undefined;

function unitOfAgent({ resource, parameters }: AgentCall): string | undefined {
  const unit = parameters[BUNDLED_TRAITS[agentName(resource)]?.unitParameter ?? ""];
  return unit && unitOf(unit);
}

/** The unit of a resource that has credentials. */
function unitWithCredentials(call: AgentCall): string | undefined {
  if (!Object.keys(call.parameters).some(isCredentialParameter)) return undefined;
  return isNative(call.resource) ? unitOfAgent(call) : unitOf(call.resource.type);
}

/** Adds the files that a unit reads only at its start to the parameters whose change restarts it. */
async function withRestartFiles(attempt: Attempt, call: AgentCall, signal: AbortSignal): Promise<Attempt> {
  const { outcome } = attempt;
  const unit = call.intervalMs === 0 && call.verb !== "stop" ? unitOfAgent(call) : undefined;
  if (unit === undefined || outcome.notes?.restart === undefined) return attempt;

  const names = await unreloadableFiles(unit, signal).catch(() => []);
  return { ...attempt, outcome: { ...outcome, notes: { restart: [...outcome.notes.restart, ...names] } } };
}

function orderOf(
  { resource, parameters, meta }: Pick<AgentCall, "resource" | "parameters" | "meta">,
  signal: AbortSignal,
) {
  return { resource: resource.id, files: filesIn(parameters), withdrawn: withdrawnIn(meta), signal };
}

function notWritten(error: unknown): PreflightFinding {
  return { result: { notReady: errorText(error), cause: "local" }, paths: [] };
}

export class ResourceFiles {
  readonly #installer: Installer;
  readonly #records: Pick<StartRecords, "of" | "resources">;
  readonly #turns = new KeyedQueues<string>(1);
  /** By resource. An operation ends the trials, so that it never waits for them. */
  readonly #trials = new Map<string, AbortController>();

  constructor(deps: InstallerDeps, records: Pick<StartRecords, "of" | "resources">) {
    this.#installer = new Installer(deps);
    this.#records = records;
  }

  recover(): Promise<void> {
    return this.#installer.recover();
  }

  /** Removes the words of the instance's private files from a text. */
  redactor(instance: string, parameters: Parameters): Promise<(text: string) => string> {
    return this.#installer.words.redactor(instance, filesIn(parameters));
  }

  /** Runs an invocation with what it needs on the disk. `resolved`: its node parameters, with their secrets. */
  async invoke(invocation: Invocation, resolved: Parameters, signal: AbortSignal, run: Run): Promise<Attempt> {
    const { call } = invocation;
    const attempt = await withRestartFiles(await this.#invoke(invocation, resolved, signal, run), call, signal);
    const { outcome } = attempt;
    if (!outcome.reason) return attempt;
    const reason = (await this.redactor(call.resource.id, call.parameters))(outcome.reason);
    return { ...attempt, outcome: { ...outcome, reason } };
  }

  async #invoke(invocation: Invocation, resolved: Parameters, signal: AbortSignal, run: Run): Promise<Attempt> {
    const { call } = invocation;
    if (isStarting(call.verb)) return await this.#start(invocation, resolved, signal, run);
    if (call.verb === "reload") return await this.#reload(invocation, signal, run);

    const attempt = await run(invocation);
    const unit = call.verb === "stop" && hasSucceeded(attempt) ? unitWithCredentials(call) : undefined;
    // This must not fail the stop. The next start replaces them.
    if (unit !== undefined) await removeCredentials(unit).catch(nothing);

    // The agent may need the files, as for a unit. A probe writes nothing, and this error would ban the node.
    const { outcome } = attempt;
    const isMissing = outcome.outcome === "error" && outcome.code === "not-installed";
    const isFirstProbe = call.verb === "monitor" && this.#records.of(call.resource.id) === undefined;
    const mayLackFiles = isMissing && isFirstProbe && filesIn(call.parameters).length > 0;
    return mayLackFiles ? { outcome: { outcome: "state", state: "stopped" } } : attempt;
  }

  /** Runs a check of the node's own rounds. A standby gets its files first. */
  async checkInRound(call: PreflightCall, closing: AbortSignal, check: Check): Promise<PreflightFinding> {
    const { id } = call.resource;
    const update = async (signal: AbortSignal): Promise<string[]> => {
      const isStandby = !this.#records.resources().some((started) => baseId(started.id) === id);
      if (isStandby) await this.#installer.install({ ...orderOf(call, signal), sparesEdits: true }, nothing, always);
      return await this.#installer.edited(filesIn(call.parameters));
    };

    const edited = await this.#inTurn(id, closing, update).catch(notWritten);
    if (!Array.isArray(edited)) return edited;
    const { result, ...found } = await check(call, closing);
    const redacted = async (text: string) => (await this.redactor(id, call.parameters))(text);
    const isRefused = result !== "ready" && "notReady" in result;
    const finding = { ...found, result: isRefused ? { ...result, notReady: await redacted(result.notReady) } : result };
    return edited.length === 0 ? finding : { ...finding, editedFiles: edited.slice(0, MAX_EDITED) };
  }

  /** Runs the check on the files of the call, and then puts back what was there. */
  async checkInTrial(call: PreflightCall, closing: AbortSignal, check: Check): Promise<PreflightFinding> {
    const { id } = call.resource;
    const trials = this.#trials.get(id) ?? createController(closing);
    this.#trials.set(id, trials);

    const order = { resource: id, files: filesIn(call.parameters), isTrial: true };
    const attempt = (signal: AbortSignal) =>
      this.#installer.install(
        { ...order, signal },
        () => check(call, signal),
        () => false,
      );
    const finding = await this.#inTurn(id, trials.signal, attempt).catch(notWritten);
    return trials.signal.aborted ? { result: { unknown: "An operation has ended the trial." }, paths: [] } : finding;
  }

  #inTurn<Result>(id: string, outer: AbortSignal, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const wait = (signal: AbortSignal) =>
      unlessAborted(
        this.#turns.run(id, () => work(signal)),
        signal,
      );
    return withDeadline(INSTALL_TIMEOUT_MS, wait, outer);
  }

  /** Runs an operation, during which nothing else changes the resource's files. */
  #exclusively(instance: string, signal: AbortSignal, work: () => Promise<Attempt>): Promise<Attempt> {
    const id = baseId(instance);
    this.#trials.get(id)?.abort();
    this.#trials.delete(id);

    const guarded = async (): Promise<Attempt> => {
      signal.throwIfAborted();
      return await work();
    };
    const failed = (error: unknown): Attempt => ({
      outcome: { outcome: "error", code: "generic", reason: errorText(error) },
    });
    return this.#turns.run(id, guarded).catch(failed);
  }

  #start(invocation: Invocation, resolved: Parameters, signal: AbortSignal, run: Run): Promise<Attempt> {
    return this.#exclusively(invocation.call.resource.id, signal, async () => {
      await this.#installer.install(orderOf(invocation.call, signal), nothing, always);
      const unit = unitWithCredentials(invocation.call);
      if (unit !== undefined) await writeCredentials(unit, resolved);

      signal.throwIfAborted();
      return await run(invocation);
    });
  }

  /** The service rereads its files as it does at an operator's request. If it refuses them, the old ones return. */
  async #reload(invocation: Invocation, signal: AbortSignal, run: Run): Promise<Attempt> {
    const { call } = invocation;
    const { id } = call.resource;
    const record = this.#records.of(id);
    const changed = changedNodeParameters(record?.parameters ?? {}, call.parameters);
    const order = orderOf(call, signal);
    const altersDisk = (name: string) =>
      isFileParameter(name) && (name in call.parameters || order.withdrawn.length > 0);
    // After a failure, the disk may have an edit by hand, which the change and its take-back were to replace.
    const followsFailure = record?.failedReload !== undefined && !(REQUESTED_RELOAD in call.meta);
    if (!changed.some(altersDisk) && !followsFailure) return await run(invocation);

    const reread = { ...invocation, call: { ...call, meta: { ...call.meta, [REQUESTED_RELOAD]: "true" } } };
    let isWritten = false;
    const use = (): Promise<Attempt> => {
      isWritten = true;
      return run(reread);
    };
    const attempt = await this.#exclusively(id, signal, () => this.#installer.install(order, use, hasSucceeded));
    return isWritten ? attempt : { ...attempt, lacksFiles: true };
  }
}
