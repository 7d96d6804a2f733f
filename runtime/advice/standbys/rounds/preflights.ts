// Checks in rounds whether each resource could start on this node, and publishes the results in a node attribute, for
// the readiness assessment. A resource that does not run here gets a preflight check, and one that runs gets a restart
// check. Both get a survey: a list of their data paths and files. Each round also looks for stray copies of services
// (stray-checks.ts).
//
// A check is no operation, so it cannot queue ahead of one or count as a failure. If it overlaps with one, its result
// is discarded: it may have seen the service's own port in use. An agent with a hung check gets no further check,
// because several hung ones would get its process restarted.
//
// A round is `light` or full. A full round checks and surveys everything, and a light one skips what is unlikely to
// have changed (`#mayWait`). A target is a resource with its parameters for this node. Its presence is its state here
// by the CIB: stopped, running, promoted, or `unsettled` if it has failed or has a pending operation.

import { childNamed, type Element, element } from "../../../kernel/cib/element.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { runsServices } from "../../../kernel/quorum/unfenced.ts";
import { type Configuration, configurationAt } from "../../../model/cib/configuration.ts";
import { implyingBundle } from "../../../model/cib/implicit-resources.ts";
import { isManaged } from "../../../model/cib/resource-settings.ts";
import { agentOf, baseId } from "../../../model/cib/resources.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { prerequisitesOf } from "../../../model/dependencies.ts";
import { isFileParameter, WITHDRAWN } from "../../../model/files/parameters.ts";
import { formerFiles } from "../../../model/records/former-files.ts";
import { SLOW_OPERATIONS } from "../../../model/records/planned-work.ts";
import type { StrayScope } from "../../../model/records/preflight/strays.ts";
import { isContained, type PreflightFinding, qualified } from "../../../model/records/preflight/suppliers.ts";
import { REFRESH_TIMEOUT_MS, type Survey } from "../../../model/records/preflight/survey.ts";
import {
  hasStartParameters,
  identityOf,
  isPromotable,
  type Presence,
  presencesIn,
  startMeta,
  type Target,
  targetsOn,
} from "../../../model/records/preflight/targets.ts";
import {
  type Definition,
  definitionOn,
  PREFLIGHT_ATTRIBUTE,
  type Preflight,
  preflightText,
  primitivesById,
} from "../../../model/records/preflight.ts";
import { safetyRecords } from "../../../model/records/safety-state.ts";
import { recordProperty } from "../../../model/records/shared-record.ts";
import { digestKey, isInDoubt, planSurvey, type SurveyPlan, withoutSecrets } from "../../../node/survey-plans.ts";
import type { Cancel } from "../../../os/watch/source.ts";
import type { PluginHost } from "../../../plugin-host/contracts.ts";
import { transientAttribute, transientPairs } from "../../../services/attributes/edits.ts";
import { StrayChecks, type StrayDeps } from "./stray-checks.ts";

/**
 * Changes of the CIB are collected for this long, so that nothing is read in the middle of a failover's first steps.
 */
const STEP_DELAY_MS = 250;
/** A step reads all histories of the node, so with many resources there are fewer steps. */
const STEP_DELAY_MS_PER_RESOURCE = 0.2;
/**
 * After a change of the configuration, a step reads all resources too. This delay applies while such changes keep
 * coming.
 */
const BURST_DELAY_MS_PER_RESOURCE = 2;
export const ROUND_MS = 60_000;
/** With many resources, the rounds are further apart. */
const ROUND_MS_PER_RESOURCE = 300;
/**
 * A resource whose agent is idle is checked only in every fifth round: starting its process costs far more than the
 * check.
 */
export const IDLE_ROUNDS = 5;
const CONCURRENT_CHECKS = 2;
/** Checks wait for the node's operations, but not for ever: a start may take hours. */
const MAX_YIELD_MS = 10_000;
/** While checks remain, results are published at most this often. */
const PUBLISH_INTERVAL_MS = 5_000;
/** A publication covers all resources. */
const PUBLISH_INTERVAL_MS_PER_RESOURCE = 2;

const NOTHING_FOUND = { strays: [], sightings: [] };
const READY: Preflight = { state: "ready" };
const HAS_START_PARAMETERS: Preflight = { state: "unknown", reason: "Its start has parameters of its own." };

export interface PreflightDeps extends StrayDeps {
  readonly host: {
    readonly cib: Element;
    readonly standing: QuorumState | undefined;
    readonly stopping: boolean;
    attribute(name: string, value: string | null): void;
    pendingAttribute(name: string): string | null | undefined;
  };
  readonly plugins: Pick<PluginHost, "preflight" | "survey" | "findStray" | "secretNames" | "isIdle">;
  readonly clusterKey: () => Uint8Array | undefined;
}

interface Entry {
  /** Differs if the agent, a parameter or the kind of survey does. */
  readonly key: string;
  target: Target;
  presence: Presence | undefined;
  result: Preflight | undefined;
  /** When the result was last found. */
  checkedMs?: number;
  /** The shared record of its agent, which a preflight may read. */
  record?: string | undefined;
  plan?: SurveyPlan | undefined;
  survey?: Survey | undefined;
  /** When its files were last listed. */
  listedMs?: number | undefined;
  /** The next check needs no survey. */
  isSurveyed?: boolean;
}

interface Publication {
  /** The value for the attribute. */
  readonly text: string | null;
  readonly atMs: number;
  /** The entries have changed since. */
  isOutdated: boolean;
}

/** Compares two results without their numbers, because programs put times and pids into their messages. */
function isSame(one: Preflight | undefined, other: Preflight): boolean {
  const masked = (result: Preflight | undefined) => JSON.stringify(result ?? null).replace(/\d+/g, "0");
  return masked(one) === masked(other) && one?.editedFiles?.join() === other.editedFiles?.join();
}

/** Whether the last check has found a problem or a doubt. */
function isUnready({ result }: Entry): boolean {
  return result?.reason !== undefined;
}

function isRunning(presence: Presence | undefined): boolean {
  return presence === "running" || presence === "promoted";
}

function needsSurvey({ plan, isSurveyed }: Entry): boolean {
  return plan !== undefined && !isSurveyed;
}

/** The check of an unmanaged resource writes nothing, because a person may be running it. */
function hasFiles({ target }: Entry): boolean {
  const { meta } = target.resource;
  return isManaged(meta) && (meta.has(WITHDRAWN) || [...target.parameters.keys()].some(isFileParameter));
}

/** A running resource is checked only for its survey, a problem or its files. Any other is, unless unsettled. */
function needsCheck(entry: Entry): boolean {
  return isRunning(entry.presence)
    ? needsSurvey(entry) || isUnready(entry) || hasFiles(entry)
    : entry.presence !== "unsettled";
}

export class Preflights {
  readonly #deps: PreflightDeps;
  readonly #strayChecks: StrayChecks;
  #found: ReturnType<StrayChecks["current"]> = NOTHING_FOUND;
  #entries = new Map<string, Entry>();
  /** The entries of the file system resources. */
  #mounts: readonly Entry[] = [];
  #presences: ReadonlyMap<string, Presence> = new Map();
  readonly #due = new Set<string>();
  readonly #checking = new Set<string>();
  /** The callers of `refresh`. */
  readonly #waiters = new Set<() => void>();
  #configuration: Configuration | undefined;
  #configurationReadMs = Number.NEGATIVE_INFINITY;
  /** The names of the secret parameters in `#configuration`. Nothing is published before they are known. */
  #secretNames: ReadonlySet<string> | undefined;
  /** The parts of the CIB from which the targets were read. */
  #targetSources: readonly unknown[] = [];
  /** The <lrm> from which the presences were read. */
  #histories: Element | undefined;
  #published: Publication = { text: null, atMs: Number.NEGATIVE_INFINITY, isOutdated: false };
  #yieldingSinceMs: number | undefined;
  #cancelStep: Cancel | undefined;
  #cancelRound: Cancel | undefined;
  #rounds = 0;
  #isClosed = false;

  constructor(deps: PreflightDeps) {
    this.#deps = deps;
    this.#strayChecks = new StrayChecks(deps, () => this.#proceed(this.#pending().size > 0));
    this.#scheduleRound();
    this.changed();
  }

  /** Call after each change of the CIB or the view. */
  changed(): void {
    if (this.#isClosed) return;
    const delayMs = Math.max(STEP_DELAY_MS, this.#entries.size * STEP_DELAY_MS_PER_RESOURCE);
    this.#cancelStep ??= this.#deps.timers.after(delayMs, () => {
      this.#cancelStep = undefined;
      if (this.#isInBurst && this.#waiters.size === 0) this.changed();
      else this.#step();
    });
  }

  /**
   * Checks everything now. Resolves when the results are in the CIB, or after a timeout. `asksScripts`: the search for
   * stray copies also calls the monitors of script agents, which may write.
   */
  refresh(asksScripts = false): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        this.#waiters.delete(end);
        resolve();
      };
      const cancel = this.#deps.timers.after(REFRESH_TIMEOUT_MS, end);
      this.#waiters.add(end);
      this.#startRound(asksScripts ? "scripts" : "full");
    });
  }

  /** The age of the oldest result or list of files. The result of a resource that runs here is always current. */
  get ageMs(): number {
    const nowMs = this.#deps.timers.nowMs();
    let oldestMs = nowMs;
    for (const { presence, checkedMs = nowMs, listedMs = nowMs } of this.#entries.values())
      oldestMs = Math.min(oldestMs, listedMs, isRunning(presence) ? nowMs : checkedMs);
    return nowMs - oldestMs;
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelStep?.();
    this.#cancelRound?.();
    for (const end of this.#waiters) end();
  }

  #scheduleRound(): void {
    this.#cancelRound = this.#deps.timers.after(Math.max(ROUND_MS, this.#entries.size * ROUND_MS_PER_RESOURCE), () => {
      this.#scheduleRound();
      this.#rounds += 1;
      this.#startRound(this.#rounds % IDLE_ROUNDS === 0 ? "full" : "light");
    });
  }

  /** Whether a light round may skip the entry: it has no known problem, and its agent is idle. */
  #mayWait({ result, target }: Entry): boolean {
    return (result === READY || result?.state === "unknown") && this.#deps.plugins.isIdle(identityOf(target));
  }

  /** Makes the checks of a round due. Failed checks go first: somebody may be waiting to see a repair. */
  #startRound(scope: StrayScope): void {
    this.#targetSources = [];
    this.#readCib();
    if (this.#isActive) this.#strayChecks.startRound(scope);

    const isFull = scope !== "light";
    const { host, moment } = this.#deps;
    for (const entry of this.#entries.values())
      if (isFull || isInDoubt(entry.survey, entry.target, host.cib, moment())) entry.isSurveyed = false;

    const due = [...this.#entries].filter(([, entry]) => isFull || needsSurvey(entry) || !this.#mayWait(entry));
    for (const [id] of [...due.filter(([, entry]) => isUnready(entry)), ...due]) this.#due.add(id);
    this.#step();
  }

  /** Makes the checks due that have found a problem or a doubt. */
  #addUnready(): void {
    for (const [id, entry] of this.#entries) if (isUnready(entry)) this.#due.add(id);
  }

  #step(): void {
    if (this.#isClosed) return;
    this.#readCib();
    if (this.#isActive) this.#strayChecks.followSightings();
    this.#beginChecks();
    this.#publish();
  }

  /** The configuration has changed again, soon after it was read. */
  get #isInBurst(): boolean {
    const { host, timers } = this.#deps;
    const endMs = this.#configurationReadMs + this.#entries.size * BURST_DELAY_MS_PER_RESOURCE;
    return timers.nowMs() < endMs && childNamed(host.cib, "configuration") !== this.#configuration?.written;
  }

  get #isActive(): boolean {
    const { standing, stopping } = this.#deps.host;
    return !stopping && standing !== undefined;
  }

  /**
   * Updates the entries from the CIB. Neither an operation nor the publication of results causes the targets to be read
   * again.
   */
  #readCib(): void {
    const { host, self, moment } = this.#deps;
    const state = nodeState(host.cib, `${self.id}`);
    const configuration = configurationAt(host.cib, moment());
    this.#readPresences(state);

    const pairs = transientPairs(host.cib, `${self.id}`).filter(
      ({ attributes: { name } }) => name !== PREFLIGHT_ATTRIBUTE && name !== SLOW_OPERATIONS,
    );
    const sources = [configuration, this.#isActive, pairs.length, ...pairs];
    if (sources.every((part, index) => part === this.#targetSources[index])) return;
    this.#targetSources = sources;
    this.#strayChecks.reconfigured();

    const targets = this.#isActive ? targetsOn(host.cib, self.name, moment()) : new Map<string, Target>();
    // New files go to the standbys only when they have worked. Until then, the check waits as in maintenance.
    for (const id of formerFiles(host.cib).keys()) {
      const target = targets.get(id);
      if (target !== undefined) targets.set(id, { ...target, isPaused: true });
    }

    const entries = this.#entries;
    const records = new Map(safetyRecords(host.cib).map(({ name, pair }) => [name, pair.attributes["value"]]));
    this.#entries = new Map(
      [...targets].map(([id, target]) => [id, this.#updated(entries.get(id), target, records.get(recordProperty(id)))]),
    );
    this.#mounts = [...this.#entries.values()].filter(({ plan }) => plan?.call.mount !== undefined);
    if (entries.size !== targets.size) this.#published.isOutdated = true;

    if (configuration === this.#configuration) return;
    this.#configurationReadMs = this.#deps.timers.nowMs();
    this.#addUnready();
    this.#learnSecretNames(configuration);
  }

  #readPresences(state: Element | undefined): void {
    const histories = childNamed(state, "lrm");
    if (histories === this.#histories) return;
    this.#histories = histories;

    const previous = this.#presences;
    this.#presences = presencesIn(state);
    for (const [id, entry] of this.#entries)
      if (entry.presence !== this.#presences.get(id)) this.#updatePresence(id, entry);

    // A dependency may have come or gone.
    if ([...this.#presences].some(([id, presence]) => presence !== previous.get(id))) this.#addUnready();
  }

  #learnSecretNames(configuration: Configuration): void {
    const { host, plugins } = this.#deps;
    this.#configuration = configuration;
    this.#secretNames = undefined;

    const learn = (names: ReadonlySet<string>): void => {
      if (this.#configuration !== configuration) return;
      this.#secretNames = names;
      this.#published.isOutdated = true;
      if (!this.#isClosed) this.#publish();
    };
    const tryAgainLater = (): void => {
      if (this.#configuration === configuration) this.#configuration = undefined;
    };
    plugins
      .secretNames(childNamed(host.cib, "configuration") ?? element("configuration"))
      .then(learn, tryAgainLater)
      .catch(this.#deps.onError);
  }

  /**
   * The entry for a target. It starts without a result if its key has changed. Its check also becomes due at the end of
   * maintenance (`isPaused`), and when the shared record of its agent changes.
   */
  #updated(known: Entry | undefined, target: Target, record: string | undefined): Entry {
    const { id } = target.resource;
    const plan = planSurvey(target, this.#deps.host.cib);
    const key = JSON.stringify([agentOf(target.resource), [...target.parameters], plan?.call.isCloned, plan?.files]);
    const entry = known?.key === key ? known : { key, target, presence: undefined, result: undefined };
    if (entry !== known) this.#published.isOutdated = true;
    this.#updatePresence(id, entry);

    const hasResumed = entry.target.isPaused && !target.isPaused;
    if ((hasResumed || record !== entry.record) && entry.presence !== undefined) this.#due.add(id);
    return Object.assign(entry, { target, record, plan });
  }

  #updatePresence(id: string, entry: Entry): void {
    const presence = this.#presences.get(id);
    // A resource without a probe may be running here, so its check waits for the probe, or for the next round.
    const keepsRunning = isRunning(presence) && isRunning(entry.presence);
    if (presence !== undefined && entry.presence !== presence && !keepsRunning) {
      this.#due.add(id);
      entry.isSurveyed = false;
    }
    if (isRunning(presence) && !keepsRunning) this.#record(entry, READY);
    entry.presence = presence;
  }

  #record(entry: Entry, result: Preflight): void {
    entry.checkedMs = this.#deps.timers.nowMs();
    if (entry.result === result || isSame(entry.result, result)) return;
    entry.result = result;
    this.#published.isOutdated = true;
  }

  async #survey(entry: Entry, { call, files }: SurveyPlan): Promise<void> {
    const { plugins, secrets, clusterKey } = this.#deps;
    const key = clusterKey();
    const mountPoints = this.#mounts.flatMap(
      ({ plan, survey }) => survey?.mountPoint ?? plan?.call.mount?.directory ?? [],
    );
    const request = key && { ...files, mountPoints, key: digestKey(key, call.resource.id) };

    const found = request === undefined && files.skipsData ? undefined : await plugins.survey(call, request);
    const survey = found && withoutSecrets(found, (text) => secrets.redact(text));
    if (JSON.stringify(survey) !== JSON.stringify(entry.survey)) this.#published.isOutdated = true;
    entry.survey = survey;
    entry.listedMs = survey?.files && this.#deps.timers.nowMs();
  }

  #pending(): ReadonlySet<string> {
    return new Set(this.#deps.machine.pendingResources.map(baseId));
  }

  #beginChecks(): void {
    if (this.#due.size === 0 && !this.#strayChecks.isWaiting) return;
    const pending = this.#pending();
    const nowMs = this.#deps.timers.nowMs();
    this.#yieldingSinceMs = pending.size === 0 ? undefined : (this.#yieldingSinceMs ?? nowMs);
    // The checks yield to pending operations for up to MAX_YIELD_MS, unless somebody waits for a refresh.
    const isYielding = this.#waiters.size === 0 && nowMs < (this.#yieldingSinceMs ?? -Infinity) + MAX_YIELD_MS;

    for (const id of this.#due) {
      const entry = this.#entries.get(id);
      if (entry === undefined || entry.target.isPaused || !needsCheck(entry)) {
        this.#due.delete(id);
        continue;
      }
      if (isYielding || this.#checking.size >= CONCURRENT_CHECKS) break;
      if (pending.has(id) || this.#checking.has(id) || this.#strayChecks.isChecking(id)) continue;

      this.#due.delete(id);
      this.#check(id, entry).catch(this.#deps.onError);
    }

    if (!isYielding) this.#strayChecks.beginChecks(this.#checking);

    if (this.#due.size > 0 || this.#strayChecks.isWaiting) this.changed();
    else this.#yieldingSinceMs = undefined;
  }

  async #check(id: string, entry: Entry): Promise<void> {
    const { host, self, plugins } = this.#deps;
    const { resource, parameters } = entry.target;
    const call = { resource: identityOf(entry.target), parameters: Object.fromEntries(parameters) };
    const { cib } = host;
    const meta = startMeta(cib, resource, self.name);
    const before = this.#presences;

    this.#checking.add(id);
    const finding = await plugins.preflight({
      ...call,
      meta,
      ...(isRunning(entry.presence) && { isRunning: true }),
      ...(hasFiles(entry) && { files: "round" }),
    });
    const plan = entry.isSurveyed ? undefined : entry.plan;
    // While an operation is pending, the mounts may change, so the survey has to be repeated.
    entry.isSurveyed ||= this.#pending().size === 0;
    if (plan !== undefined) await this.#survey(entry, plan);
    this.#checking.delete(id);
    if (this.#isClosed) return;

    // An operation that has begun meanwhile may have been mistaken for a problem.
    this.#readPresences(nodeState(host.cib, `${self.id}`));
    const pending = this.#pending();
    const keepsRunning = isRunning(before.get(id)) && isRunning(entry.presence);
    if (pending.has(id) && !keepsRunning) this.#due.add(id);
    else if (keepsRunning || this.#presences.get(id) === before.get(id)) {
      const [result, { editedFiles }] = [this.#resultOf(entry, finding, before), finding];
      this.#record(entry, editedFiles === undefined ? result : { ...result, editedFiles });
    }

    this.#proceed(pending.size > 0 || host.cib !== cib);
  }

  /** Goes on with the next check. During a transition it pauses first, to leave the CPU to that transition. */
  #proceed(isBusy: boolean): void {
    if (isBusy && this.#waiters.size === 0) this.changed();
    else this.#step();
  }

  /**
   * Turns the agent's finding into the result to publish. `before`: the presences when the check began.
   * - A running resource is always `ready`, because a promotion needs no start. If it would not start again, the result
   *   has the reason.
   * - For a stopped resource, a lack that an absent prerequisite could supply is `unknown` instead of `not-ready`.
   * - An objection does not count if the start has parameters of its own, which the check has not seen.
   */
  #resultOf({ target, presence }: Entry, finding: PreflightFinding, before: ReadonlyMap<string, Presence>): Preflight {
    if (isRunning(presence)) {
      const restart = qualified(finding, []);
      if (restart.state !== "not-ready" || hasStartParameters(target.resource)) return READY;
      return { state: "ready", reason: this.#deps.secrets.redact(restart.reason) };
    }

    const isCertain = finding.result === "ready" && finding.paths.length === 0;
    const { id } = implyingBundle(target.resource) ?? target.resource;
    const result = qualified(finding, isCertain ? [] : [...this.#absentPrerequisites(id, before)]);
    if (result.state === "ready") return READY;
    if (result.state === "not-ready" && hasStartParameters(target.resource)) return HAS_START_PARAMETERS;

    const redacted = { ...result, reason: this.#deps.secrets.redact(result.reason) };
    return result.state === "not-ready" && isContained(target.resource, finding)
      ? { ...redacted, isContained: true }
      : redacted;
  }

  /**
   * The prerequisites that did not run here throughout the check. An unpromoted instance, as of DRBD, counts as absent.
   */
  *#absentPrerequisites(id: string, before: ReadonlyMap<string, Presence>): Generator<Definition> {
    const { host, self, moment } = this.#deps;
    const primitives = primitivesById(configurationAt(host.cib, moment()));
    const pending = this.#pending();

    for (const other of prerequisitesOf(host.cib, id)) {
      const resource = primitives.get(other);
      if (resource === undefined) continue;
      const wanted = isPromotable(resource) ? "promoted" : "running";
      const runs = before.get(other) === wanted && this.#presences.get(other) === wanted && !pending.has(other);
      if (!runs) yield definitionOn(host.cib, resource, self.name, moment());
    }
  }

  /**
   * Writes the results to the node attribute: at once if no check is left, and else at intervals. Releases the callers
   * of `refresh` once the CIB has the final value.
   */
  #publish(): void {
    const { host, self, timers } = this.#deps;
    const found = this.#isActive ? this.#strayChecks.current() : NOTHING_FOUND;
    if (JSON.stringify(found) !== JSON.stringify(this.#found)) this.#published.isOutdated = true;
    this.#found = found;

    const isIdle = this.#due.size === 0 && this.#checking.size === 0 && this.#strayChecks.isIdle;
    const intervalMs = Math.max(PUBLISH_INTERVAL_MS, this.#entries.size * PUBLISH_INTERVAL_MS_PER_RESOURCE);
    const isDue = isIdle || timers.nowMs() >= this.#published.atMs + intervalMs;
    if (this.#published.isOutdated && isDue && this.#secretNames !== undefined) {
      const results = [...this.#entries.values()].flatMap(({ target, result, survey }) =>
        result === undefined ? [] : [[target, result, survey] as const],
      );
      const { strays, sightings } = found;
      const isEmpty = results.length + strays.length + sightings.length === 0;
      const text = isEmpty ? null : preflightText(results, this.#secretNames, strays, sightings);
      this.#published = { text, atMs: timers.nowMs(), isOutdated: false };
    }
    const { text, isOutdated } = this.#published;
    if (isOutdated && !isDue) this.changed();

    // The cluster drops the attribute when this node rejoins.
    const committed = transientAttribute(host.cib, `${self.id}`, PREFLIGHT_ATTRIBUTE) ?? null;
    const sent = host.pendingAttribute(PREFLIGHT_ATTRIBUTE);
    if (!host.stopping && text !== (sent === undefined ? committed : sent)) host.attribute(PREFLIGHT_ATTRIBUTE, text);

    // Without quorum nothing is committed, so there is nothing to wait for.
    const isSettled = host.stopping || !runsServices(host.standing) || (isIdle && !isOutdated && text === committed);
    if (isSettled) for (const end of this.#waiters) end();
  }
}
