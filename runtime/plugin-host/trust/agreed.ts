// Reconciles this node with the cluster's plugin lock, whose plugins are called "agreed". It fetches and verifies their
// bundles, starts those in use, and stops removed ones. A plugin is in use once it is called or the CIB names it.
//
// A new version gets calls only after it has observed the same as the current one (comparison.ts). If it cannot be
// activated, the previous version stays while the lock names it: an update may fail, but it stops no resource.
//
// The lock is a list in the CIB. For each plugin, it has the digest and the approved permissions ("grants") of the
// current version and of the previous one. A "local" plugin is one from the node's configuration file.

import type { PluginKind } from "../../../sdk/mod.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { EventCode } from "../../kernel/event-codes.ts";
import { given } from "../../kernel/objects.ts";
import { isPluginKind, PLUGIN_KINDS, referenceOf } from "../../model/plugin-kinds.ts";
import type { PluginOffer, PluginProof, PluginVerification } from "../../model/plugins/schema.ts";
import {
  crmConfig,
  type LockedPlugin,
  lockFileText,
  type PermissionPatterns,
  type PluginVersion,
  readPluginLock,
} from "../../model/records/plugin-lock.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { errorText } from "../../os/errors.ts";
import { apiProblem, isRunnableApi } from "../catalogue/api-version.ts";
import type { FoundPlugin, PluginFilter, PluginSource } from "../catalogue/loader.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { resourcesOf, usedPlugins } from "../catalogue/used.ts";
import { PluginError } from "../plugin-error.ts";
import { retryLateStart } from "../sandbox/late-start.ts";
import type { RunningPlugin } from "../sandbox/plugin-pool.ts";
import type { PluginProcess } from "../sandbox/plugin-process.ts";
import type { PluginEvent, PluginLogLine, UsedPlugin } from "../types.ts";
import { type Baseline, type CandidateOptions, Candidates, closedSource } from "./candidates.ts";
import { Drain } from "./drain.ts";
import { asPluginError, checkManifestMatches, displayName, formatUpdate, granted, versionLabel } from "./entry.ts";
import { KnownVersions } from "./known-versions.ts";
import { verifySignatures } from "./signature.ts";
import type { PluginTrust, ProofRequest } from "./types.ts";

/** Retry delay for a missing bundle, or a version that failed the comparison. */
const RETRY_MS = 3_000;
/**
 * The retry delay for a fence device that failed the comparison. It is longer, because each comparison reads the BMCs.
 */
const RETRY_DEVICE_MS = 60_000;

export interface AgreedOptions extends CandidateOptions {
  readonly lockFile: string;
  /** The digests that start records name. */
  readonly pinned: () => readonly string[];
  /** Supported plugin API versions. */
  readonly apis: readonly number[];
  readonly log: (line: PluginLogLine) => void;
  readonly onEvent: (event: PluginEvent) => void;
}

/** The version that runs, or is ready to. */
interface ActiveVersion {
  readonly version: PluginVersion;
  readonly source: PluginSource;
  /** The manifest, with the permissions that it requests. */
  readonly manifest: Manifest;
  /** The manifest, with only the granted permissions. */
  readonly granted: Manifest;
  /** Undefined while it is unused on this node. */
  readonly pluginProcess: PluginProcess | undefined;
}

interface LockedState {
  locked: LockedPlugin;
  /** The version that is active on this node, which may lag behind the lock. */
  present: ActiveVersion | undefined;
  problem: PluginError | undefined;
  /** Serializes all work on this plugin. */
  work: Promise<void>;
  /** The plugin has never run here, so a local plugin of the same name may have started its resources. */
  isNew: boolean;
  retry?: NodeJS.Timeout;
}

/** Writes a copy of the plugin lock for operators. It is never read, so a failure is only logged. */
function writeLockFile(file: string, text: string, log: (line: PluginLogLine) => void): void {
  try {
    writeFileAtomic(file, text, { mode: 0o600 });
  } catch (error) {
    const why = `${file} could not be written: ${errorText(error)}. It is only a copy of the lock in the CIB.`;
    log({ level: "warn", text: why });
  }
}

export class AgreedPlugins implements PluginTrust {
  readonly #options: AgreedOptions;
  readonly #plugins = new Map<string, LockedState>();
  readonly #drain = new Drain();
  /** The plugins in use, by kind and name. */
  readonly #wanted = new Set<string>();
  readonly #unreadable = new Set<string>();
  /** Digests whose signature warning was emitted. */
  readonly #warned = new Set<string>();
  readonly #known = new KnownVersions();
  readonly #candidates: Candidates;
  #lockText: string | undefined;
  #config: Element | undefined;
  #resources: Element | undefined;
  #isStarting = true;
  #closed = false;

  constructor(options: AgreedOptions) {
    this.#options = options;
    this.#candidates = new Candidates(options, this.#known, (kind, name) => this.locked(kind, name));
  }

  lockChanged(cib: Element): void {
    if (this.#closed) return;
    const isStarting = this.#isStarting;
    this.#isStarting = false;
    this.#options.updateTests.noteCib(cib);
    this.#useResources(resourcesOf(cib));

    const config = crmConfig(cib);
    if (config === this.#config) return;
    this.#config = config;

    const lock = readPluginLock(cib);
    // Most changes are of other properties, and what follows reads and writes the disk.
    const lockText = JSON.stringify(lock);
    if (lockText === this.#lockText) return;
    this.#lockText = lockText;

    const keys = new Set<string>();
    for (const locked of lock.plugins) {
      const key = keyOf(locked.kind, locked.name);
      keys.add(key);
      const known = this.#plugins.get(key);
      if (known === undefined) this.#plugins.set(key, this.#add(locked, isStarting));
      else if (JSON.stringify(known.locked) !== JSON.stringify(locked)) {
        known.locked = locked;
        this.#warnIfUntested(known);
        this.#scheduleReconcile(known);
      }
    }
    for (const [key, agreed] of [...this.#plugins]) if (!keys.has(key)) this.#remove(key, agreed);

    this.#reportUnreadable(lock.unreadable);
    this.#prune();
    if (keys.size > 0 || lock.unreadable.length > 0)
      writeLockFile(this.#options.lockFile, lockFileText(lock), this.#options.log);
  }

  #useResources(resources: Element | undefined): void {
    if (resources === undefined || resources === this.#resources) return;
    this.#resources = resources;
    for (const { kind, name } of usedPlugins(resources)) this.#use(keyOf(kind, name));
  }

  #use(key: string): void {
    if (this.#wanted.has(key)) return;
    this.#wanted.add(key);
    const agreed = this.#plugins.get(key);
    if (agreed?.present !== undefined) this.#scheduleReconcile(agreed);
  }

  has({ kind, name }: { readonly kind: string; readonly name: string }): boolean {
    return this.#plugins.has(keyOf(kind, name));
  }

  locked(kind: string, name: string): LockedPlugin | undefined {
    return this.#plugins.get(keyOf(kind, name))?.locked;
  }

  /** Whether a local plugin of that name, from the node's configuration file, takes priority. */
  async yields(named: { readonly kind: string; readonly name: string }): Promise<boolean> {
    const agreed = this.#plugins.get(keyOf(named.kind, named.name));
    const local = await this.#options.local.find(named);
    return local !== undefined && (local.trust === "full trust" || agreed?.isNew === true);
  }

  /** The running plugin. Undefined if the lock lacks it, or a local plugin takes priority. Throws PluginError. */
  load(kind: PluginKind, name: string, signal?: AbortSignal): Promise<RunningPlugin | undefined> {
    const agreed = this.#plugins.get(keyOf(kind, name));
    if (agreed === undefined) return Promise.resolve(undefined);
    // A running plugin needs no retries, and so no signal.
    const isRunning = agreed.present?.pluginProcess !== undefined;
    return retryLateStart(() => this.#loadOnce(kind, name), isRunning ? undefined : signal);
  }

  async #loadOnce(kind: PluginKind, name: string): Promise<RunningPlugin | undefined> {
    const agreed = this.#plugins.get(keyOf(kind, name));
    if (agreed === undefined) return undefined;
    this.#use(keyOf(kind, name));
    if (agreed.present === undefined && (await this.yields(agreed.locked))) return undefined;
    if (agreed.present?.pluginProcess === undefined) await agreed.work;
    const { present } = agreed;
    if (present?.pluginProcess !== undefined)
      return { manifest: present.granted, pluginProcess: present.pluginProcess, source: present.source };
    throw (
      agreed.problem ??
      new PluginError("plugin-lock", `${displayName(agreed.locked)} does not run on ${this.#options.nodeName}.`)
    );
  }

  /** All plugins of the lock, usable or not. */
  async all(wanted: PluginFilter = () => true): Promise<readonly FoundPlugin[]> {
    const all = [...this.#plugins.values()].filter(({ locked: { kind, name } }) =>
      wanted({ kind: isPluginKind(kind) ? kind : undefined, name }),
    );
    await Promise.all(all.map(({ work, present }) => (present === undefined ? work : undefined)));
    return all.map(({ locked, present, problem }): FoundPlugin => {
      const sha512 = present?.version.sha512 ?? locked.current.sha512;
      const kind = PLUGIN_KINDS.find((one) => one === locked.kind);
      const common = { origin: "agreed", file: sha512, kind, name: locked.name, trust: this.#options.trust } as const;
      const running = present === undefined ? {} : { source: present.source, manifest: present.granted };
      return { ...common, ...running, ...given({ problem }) };
    });
  }

  /** The current states of the agreed plugins that are in use. */
  used(): readonly UsedPlugin[] {
    const wanted = [...this.#plugins].filter(([key]) => this.#wanted.has(key));
    return wanted.map(([, { locked, present, problem }]): UsedPlugin => {
      const { kind, name } = locked;
      const plugin = isPluginKind(kind) ? referenceOf(kind, name) : `${kind} ${name}`;
      const runs = present?.pluginProcess?.isReady === true;
      const refused = present === undefined && problem !== undefined && !isFetching(problem);
      return {
        plugin,
        state: runs ? "running" : refused ? "refused" : "starting",
        ...given({ problem: problem?.message, cloneMeta: present?.manifest.cloneMeta }),
      };
    });
  }

  get versions(): PluginTrust["versions"] {
    return this.#candidates;
  }

  offer(bytes: Uint8Array, signatures: readonly string[]): Promise<PluginOffer> {
    return this.#candidates.offer(bytes, signatures);
  }

  /** Tests a version without activating it. `ProofRequest.purpose` in types.ts explains the cases. */
  async prove(request: ProofRequest): Promise<PluginProof> {
    const { kind, name } = request;
    const agreed = this.#plugins.get(keyOf(kind, name));
    if (request.purpose === "active") {
      await agreed?.work;
      const good = agreed?.present?.version.sha512 === request.sha512;
      return {
        good,
        text: good ? "it is in use." : (agreed?.problem?.message ?? "it is not in use yet."),
        comparisons: [],
      };
    }

    const { local } = this.#options;
    const objection = await local.objection(request);
    if (objection !== undefined)
      return { good: false, text: `${objection} Give this one another name.`, comparisons: [] };
    if (agreed === undefined && request.purpose === "add") {
      const before = await local.running(request);
      if (before === undefined) return { good: true, text: "it replaces nothing here.", comparisons: [] };
      const proof = await this.#candidates.prove(request, `The ${kind} ${name}`, before);
      return {
        ...proof,
        text: `it would replace the ${kind} ${name} from the node's configuration file: ${proof.text}`,
      };
    }
    if (agreed === undefined) {
      throw new PluginError(
        "plugin-missing",
        `${this.#options.nodeName} does not know the ${kind} ${name}, so it has nothing to compare with.`,
      );
    }
    return this.#candidates.prove(request, displayName(agreed.locked), await this.#baseline(agreed));
  }

  /** The version to compare a new one with: the active one, or else a local plugin that it would replace. */
  async #baseline({ locked, present, isNew }: LockedState): Promise<Baseline | undefined> {
    if (present !== undefined) return { manifest: present.granted, pluginProcess: present.pluginProcess };
    return isNew ? await this.#options.local.running(locked) : undefined;
  }

  async verify(): Promise<readonly PluginVerification[]> {
    const { verifyPlugin } = await import("./verify.ts");
    const { nodeName, store, rules } = this.#options;
    const tools = {
      nodeName,
      store,
      rules,
      readManifest: async (shown: string, bytes: Uint8Array) =>
        this.#candidates.readManifest(await closedSource(shown, bytes)),
    };
    const verified = [...this.#plugins.values()].map(({ locked, present, problem }) =>
      verifyPlugin(
        locked,
        {
          sha512: present?.version.sha512,
          isUnused: present !== undefined && present.pluginProcess === undefined,
          problem,
        },
        tools,
      ),
    );
    return Promise.all(verified);
  }

  bundle(sha512: string): Uint8Array | undefined {
    return this.#options.store.read(sha512);
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const { retry } of this.#plugins.values()) clearTimeout(retry);
    await Promise.all([...this.#plugins.values()].map(({ work }) => work));
    await Promise.all([...this.#plugins.values()].map(({ present }) => present?.pluginProcess?.close()));
    await this.#drain.close();
  }

  #add(locked: LockedPlugin, isStarting: boolean): LockedState {
    // A plugin that is in the lock when the node starts may have run here before, unless it was never approved.
    const isNew = !isStarting || (locked.current.grants === undefined && locked.previous === undefined);
    const agreed: LockedState = { locked, present: undefined, problem: undefined, work: Promise.resolve(), isNew };
    this.#scheduleReconcile(agreed);
    return agreed;
  }

  #warnIfUntested({ locked, present }: LockedState): void {
    const { nodeName } = this.#options;
    const news = this.#known.warningFor(displayName(locked), nodeName, present?.version, locked.current);
    if (news !== undefined) this.#emit("warning", "plugin-other-bytes", news, locked.name);
  }

  #remove(key: string, agreed: LockedState): void {
    this.#plugins.delete(key);
    agreed.work = agreed.work.then(() => this.#end(agreed));
  }

  #scheduleReconcile(agreed: LockedState): void {
    agreed.work = agreed.work
      .then(() => this.#reconcile(agreed))
      .catch((error: unknown) => {
        agreed.problem = asPluginError(error, agreed.locked);
      });
  }

  /** Activates the lock's current version. If that fails, it keeps the previous version, or else ends the plugin. */
  async #reconcile(agreed: LockedState): Promise<void> {
    if (this.#closed || this.#plugins.get(keyOf(agreed.locked.kind, agreed.locked.name)) !== agreed) return;

    const { locked } = agreed;
    const problem = await this.#tryActivate(agreed, locked.current);
    if (problem === undefined) {
      if (agreed.problem !== undefined)
        this.#emit(
          "info",
          "plugin-runs",
          `${displayName(locked)} runs on ${this.#options.nodeName} as agreed.`,
          locked.name,
        );
      agreed.problem = undefined;
      return;
    }

    const isNewProblem = agreed.problem?.message !== problem.message;
    agreed.problem = problem;
    if (isTransient(problem)) this.#retrySoon(agreed);
    const kept = locked.previous !== undefined && (await this.#tryActivate(agreed, locked.previous)) === undefined;
    if (!kept) this.#end(agreed);

    if (!isNewProblem) return;
    const stays = (what: string) =>
      this.#emit("warning", problem.code, `${problem.message} ${what} stays in use.`, locked.name);
    if (kept) stays(`The previous version (${versionLabel(locked.previous)})`);
    else if (await this.yields(locked)) stays("The plugin from this node's configuration file");
    else this.#emit(isFetching(problem) ? "warning" : "error", problem.code, problem.message, locked.name);
  }

  /** Activates a version, and resolves to the error if that fails. */
  async #tryActivate(agreed: LockedState, version: PluginVersion): Promise<PluginError | undefined> {
    try {
      await this.#activate(agreed, version);
      return undefined;
    } catch (error) {
      return asPluginError(error, agreed.locked);
    }
  }

  /** Checks a version, starts it, compares it with the present one, and then switches to it. */
  async #activate(agreed: LockedState, version: PluginVersion): Promise<void> {
    const { locked, present } = agreed;
    const shown = displayName(locked);
    if (present === undefined) await this.#options.local.refuseTrusted(locked);
    const grants = this.#checkPolicy(shown, version);

    const isWanted = this.#wanted.has(keyOf(locked.kind, locked.name));
    // The same bytes are active already, and need no new process. Only their grants may have changed.
    if (present?.version.sha512 === version.sha512 && (present.pluginProcess !== undefined || !isWanted)) {
      agreed.present = { ...present, version, granted: granted(present.manifest, grants) };
      return;
    }

    const source = await closedSource(shown, await this.#candidates.bytesOf(shown, version));
    const { manifest, pluginProcess } = await this.#options.start(source);
    try {
      checkManifestMatches(shown, locked, version, manifest);
      const running = { manifest: granted(manifest, grants), pluginProcess };
      const before = await this.#baseline(agreed);
      // `unproven`: the operator wants this version even if it observes something else.
      if (before !== undefined && version.unproven !== true) await this.#requireAgreement(locked, before, running);
      if (this.#closed) throw new PluginError("plugin-lock", `${shown}: the node stops.`);

      // It may have come into use meanwhile.
      const kept = this.#wanted.has(keyOf(locked.kind, locked.name));
      agreed.present = {
        version,
        source,
        manifest,
        granted: running.manifest,
        pluginProcess: kept ? pluginProcess : undefined,
      };
      agreed.isNew = false;
      this.#known.note(version.sha512);
      if (!kept) await pluginProcess.close();
    } catch (error) {
      await pluginProcess.close();
      throw error;
    }

    if (present?.pluginProcess === undefined) return;
    this.#emit(
      "info",
      "plugin-updated",
      `${shown} runs ${formatUpdate(present.version, version, this.#options.nodeName)}; no resource was stopped for it.`,
      locked.name,
    );
    this.#drain.add(present.pluginProcess);
  }

  /** Checks approval, signature and API version, which needs no process. Returns the grants. */
  #checkPolicy(shown: string, version: PluginVersion): PermissionPatterns {
    if (version.grants === undefined)
      throw new PluginError("plugin-approval", `${shown} does not run: it has not been approved.`);
    const { apis } = this.#options;
    if (!isRunnableApi(version.api, apis)) throw new PluginError("plugin-api", apiProblem(shown, version.api, apis));
    const { problem } = verifySignatures(shown, version.sha512, version.signatures ?? [], this.#options.rules);
    if (problem !== undefined && this.#options.rules.policy === "require") throw problem;
    if (problem !== undefined && !this.#warned.has(version.sha512))
      this.#emit("warning", "plugin-signature", problem.message);
    this.#warned.add(version.sha512);
    return version.grants;
  }

  async #requireAgreement({ kind, name }: LockedPlugin, before: Baseline, candidate: RunningPlugin): Promise<void> {
    const { good, text } = await this.#candidates.test(before, candidate);
    if (!good)
      throw new PluginError(
        "plugin-unproven",
        `The ${kind} ${name} was not updated on ${this.#options.nodeName}: ${text}`,
      );
  }

  #end(agreed: LockedState): void {
    const { present } = agreed;
    agreed.present = undefined;
    if (present?.pluginProcess !== undefined) this.#drain.add(present.pluginProcess);
  }

  #retrySoon(agreed: LockedState): void {
    clearTimeout(agreed.retry);
    const readsBmcs = agreed.locked.kind === "fence-device" && agreed.problem?.code === "plugin-unproven";
    const retry = (): void => {
      if (isTransient(agreed.problem)) this.#scheduleReconcile(agreed);
    };
    agreed.retry = setTimeout(retry, readsBmcs ? RETRY_DEVICE_MS : RETRY_MS).unref();
  }

  #reportUnreadable(properties: readonly string[]): void {
    for (const property of properties) {
      if (this.#unreadable.has(property)) continue;
      const error = new PluginError(
        "plugin-lock",
        `The property ${property} of the CIB is not an entry of the plugin lock, so that plugin does not run.`,
      );
      this.#emit("error", error.code, error.message);
    }
    this.#unreadable.clear();
    for (const property of properties) this.#unreadable.add(property);
  }

  /** Removes bundles that neither the lock nor a start record names. */
  #prune(): void {
    const versions = [...this.#plugins.values()].flatMap(({ locked, present }) => [
      locked.current,
      ...(locked.previous === undefined ? [] : [locked.previous]),
      ...(present === undefined ? [] : [present.version]),
    ]);
    try {
      this.#options.store.prune(new Set([...versions.map(({ sha512 }) => sha512), ...this.#options.pinned()]));
    } catch (error) {
      this.#options.log({ level: "warn", text: `Old bundles cannot be removed: ${errorText(error)}` });
    }
  }

  #emit(severity: PluginEvent["severity"], code: EventCode, text: string, plugin?: string): void {
    this.#options.onEvent({ kind: "plugin", code, text, severity, ...(plugin && { plugin }) });
  }
}

/** Whether a retry may succeed without a change of the lock. */
function isTransient(problem: PluginError | undefined): boolean {
  return problem?.code === "plugin-missing" || problem?.code === "plugin-unproven" || problem?.isTransient === true;
}

function isFetching({ code }: PluginError): boolean {
  return code === "plugin-fetching";
}

function keyOf(kind: string, name: string): string {
  return `${kind} ${name}`;
}
