// Discovers plugins in this node's drop-in directory, and offers them for approval. Only `systole plugin approve`
// writes to the CIB. So a file needs no quorum, nodes with different files do not overwrite each other, and changing or
// removing a file affects nothing that runs.
//
// The directory is polled: inotify misses the targets of links and network file systems, and its limits may be used up.
//
// The cluster's approved plugins are in the plugin lock, a list in the CIB. A "stamp" is a text that changes whenever
// the files of a drop-in do (scan.ts).

import { isLockable, type LockedPlugin, type PluginVersion } from "../../model/records/plugin-lock.ts";
import type { DropIn } from "../../model/status/schema.ts";
import { errorText } from "../../os/errors.ts";
import { alignedDelayMs } from "../../os/timers.ts";
import { bundledFiles } from "../catalogue/bundled.ts";
import type { PluginSource } from "../catalogue/loader.ts";
import { type Manifest, unknownTimeoutProblem } from "../catalogue/manifest.ts";
import { digestOf } from "../package/digest.ts";
import { PluginError } from "../plugin-error.ts";
import type { RunningPlugin } from "../sandbox/plugin-pool.ts";
import type { LocalPlugins } from "../trust/local-plugins.ts";
import { type SignatureRules, verifySignatures } from "../trust/signature.ts";
import type { PluginEvent } from "../types.ts";
import type { DropInBundle } from "./bundle.ts";
import { type DropInEntry, scanDirectory } from "./scan.ts";

const POLL_INTERVAL_MS = 3_000;
/** Delay before a transient failure is retried. */
const RETRY_MS = 60_000;

const NEEDS_ATTENTION: ReadonlySet<DropIn["state"]> = new Set(["pending", "changed", "refused"]);
const EVENT_OF_STATE = {
  approved: "drop-in-approved",
  changed: "drop-in-changed",
  pending: "drop-in-pending",
  refused: "drop-in-refused",
  superseded: "drop-in-superseded",
} as const;

export interface DropInOptions {
  /** The drop-in directory. Without it, there are no drop-ins. */
  readonly directory: string | undefined;
  /** A directory of the node for temporary files. */
  readonly scratch: string;
  readonly rules: SignatureRules | undefined;
  /** Starts a sandboxed process for these bytes. Rejects with PluginError. */
  readonly start: (source: PluginSource) => Promise<RunningPlugin>;
  readonly locked: (kind: string, name: string) => LockedPlugin | undefined;
  readonly local: Pick<LocalPlugins, "objection">;
  readonly onEvent: (event: PluginEvent) => void;
}

/** A drop-in that was bundled, and loaded once in the sandbox without any grant. */
interface EvaluatedDropIn extends DropInBundle {
  readonly sha512: string;
  readonly manifest: Pick<Manifest, "kind" | "name" | "summary">;
}

function refusedDropIn(file: string, why: string): DropIn {
  return { file, state: "refused", text: `${file} is not offered. ${why}` };
}

/**
 * Derives a drop-in's state from its files and `locked`, the cluster's plugin of the same kind and name. Nothing is
 * stored, so nodes cannot disagree for long.
 */
export function stateOf(
  file: string,
  { manifest, sha512, source }: EvaluatedDropIn,
  locked: LockedPlugin | undefined,
): DropIn {
  const { kind, name, summary } = manifest;
  const common = { file, kind, name, summary };
  const isSame = (version: PluginVersion | undefined): boolean =>
    version?.sha512 === sha512 || version?.source === source;
  const approve = `systole plugin approve ${name}`;
  if (locked === undefined || (isSame(locked.current) && locked.current.grants === undefined))
    return { ...common, state: "pending", text: `The ${kind} ${name} (${file}) is waiting for approval: ${approve}` };
  if (isSame(locked.current))
    return { ...common, state: "approved", text: `${file} is the approved version of ${name}.` };
  if (isSame(locked.previous))
    return { ...common, state: "superseded", text: `${file} is the version of ${name} that the cluster used before.` };
  const text = `${file} differs from the cluster's version of ${name}, which stays in use. To update it: ${approve} --update`;
  return { ...common, state: "changed", text };
}

type Outcome = EvaluatedDropIn | { readonly problem: string; readonly retryAtMs?: number };

export class DropIns {
  readonly #options: DropInOptions;
  readonly #closing = new AbortController();
  readonly #known = new Map<string, { readonly stamp: string; readonly outcome: Outcome }>();
  /** The stamps of the last scan, by path. */
  #stamps = new Map<string, string>();
  /** The texts that were last sent as events. */
  #announced = new Set<string>();
  #work: Promise<void> = Promise.resolve();
  /** A scan that was requested and has not begun. */
  #requested: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: DropInOptions) {
    this.#options = options;
    if (options.directory !== undefined) this.#pollSoon();
  }

  /** The drop-ins that need an operator, as of the last scan. */
  open(): DropIn[] {
    return this.#all().filter(({ state }) => NEEDS_ATTENTION.has(state));
  }

  /** Lists the drop-ins after a new scan, because a script may approve a file right after copying it. */
  async list(): Promise<DropIn[]> {
    this.#requested ??= this.#serialize(() => {
      this.#requested = undefined;
      return this.#scan("now");
    });
    await this.#requested;
    return this.#all();
  }

  /** What `list` has described; undefined if that file is not offered. */
  bundle(file: string): EvaluatedDropIn | undefined {
    const outcome = this.#known.get(file)?.outcome;
    return outcome === undefined || "problem" in outcome ? undefined : outcome;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    clearTimeout(this.#timer);
    await this.#work;
  }

  #all(): DropIn[] {
    const files = [...this.#known].sort(([a], [b]) => (a < b ? -1 : 1));
    return files.map(([file, { outcome }]) => {
      if ("problem" in outcome) return refusedDropIn(file, outcome.problem);
      const { kind, name } = outcome.manifest;
      const twin = files.find(([other]) => {
        const manifest = this.bundle(other)?.manifest;
        return other !== file && manifest?.kind === kind && manifest.name === name;
      });
      const state = stateOf(file, outcome, this.#options.locked(kind, name));
      if (twin === undefined || !NEEDS_ATTENTION.has(state.state)) return state;
      return { ...state, ...refusedDropIn(file, `${twin[0]} defines the ${kind} ${name} too. Remove one of the two.`) };
    });
  }

  #serialize(work: () => Promise<void>): Promise<void> {
    this.#work = this.#work.then(work);
    return this.#work;
  }

  #pollSoon(): void {
    if (this.#closing.signal.aborted) return;
    const poll = (): void => void this.#serialize(() => this.#scan("settled")).then(() => this.#pollSoon());
    this.#timer = setTimeout(poll, alignedDelayMs(POLL_INTERVAL_MS)).unref();
  }

  /**
   * Scans the directory, and evaluates new files. A `settled` scan skips those that changed since the last one, because
   * they may be half-written. Never rejects.
   */
  async #scan(when: "now" | "settled"): Promise<void> {
    const { directory } = this.#options;
    if (directory === undefined) return;
    const entries = await scanDirectory(directory);
    const before = this.#stamps;
    this.#stamps = new Map(entries.map(({ path, stamp }) => [path, stamp]));
    for (const [path, { stamp }] of this.#known) if (this.#stamps.get(path) !== stamp) this.#known.delete(path);

    for (const entry of entries) {
      const { path, stamp } = entry;
      if (this.#closing.signal.aborted) return;
      if (when === "settled" && before.get(path) !== stamp) continue;
      if (isDue(this.#known.get(path)?.outcome, when))
        this.#known.set(path, { stamp, outcome: await this.#evaluate(entry) });
    }
    if (!this.#closing.signal.aborted) this.#announce();
  }

  #announce(): void {
    const needingAttention = this.open();
    for (const { state, text } of needingAttention) {
      if (this.#announced.has(text)) continue;
      const severity = state === "refused" ? "warning" : "info";
      this.#options.onEvent({ kind: "plugin", code: EVENT_OF_STATE[state], text, severity });
    }
    this.#announced = new Set(needingAttention.map(({ text }) => text));
  }

  async #evaluate({ path, problem }: DropInEntry): Promise<Outcome> {
    if (problem !== undefined) return { problem: `The reason: ${problem}.` };

    const { bundleDropIn, DropInRefusal } = await import("./bundle.ts");
    try {
      const bundle = await bundleDropIn(path, this.#options.scratch, this.#closing.signal);
      const source = { shown: `Plugin ${path}`, module: "", text: Buffer.from(bundle.bytes).toString("utf8") };
      const { manifest, pluginProcess } = await this.#options.start(source);
      await pluginProcess.close();
      const { kind, name, summary } = manifest;
      const evaluated = { ...bundle, sha512: digestOf(bundle.bytes), manifest: { kind, name, summary } };

      const nameConflict = await this.#options.local.objection(manifest);
      if (nameConflict !== undefined) return { problem: `${nameConflict} Give this one another name.` };
      const objection = unknownTimeoutProblem(manifest) ?? this.#objection(path, evaluated);
      return objection === undefined ? evaluated : { problem: objection };
    } catch (error) {
      const isFinal = (error instanceof DropInRefusal || error instanceof PluginError) && !error.isTransient;
      return { problem: errorText(error), ...(isFinal ? {} : { retryAtMs: performance.now() + RETRY_MS }) };
    }
  }

  /** Why `plugin add` would refuse it. */
  #objection(
    path: string,
    { manifest: { kind, name }, sha512, source, signatures }: EvaluatedDropIn,
  ): string | undefined {
    if (!isLockable(kind)) return `It is a ${kind}: name it under "plugins" in the configuration file of each node.`;
    if (bundledFiles(kind).has(name)) return `The release has a ${kind} ${name}. Give this one another name.`;
    const { rules, locked } = this.#options;
    // After an upgrade the same files give different, unsigned bytes. The signed bundle stays in use.
    if (rules?.policy !== "require" || locked(kind, name)?.current.source === source) return undefined;
    const { problem, text } = verifySignatures(name, sha512, signatures, rules);
    return (
      problem && `This node requires a signature (${text}): systole plugin sign ${path} --key KEY --out ${path}.sig`
    );
  }
}

/** Whether a file must be evaluated: it is new, or it has failed for a transient reason and a retry is due. */
function isDue(outcome: Outcome | undefined, when: "now" | "settled"): boolean {
  if (outcome === undefined) return true;
  if (!("problem" in outcome) || outcome.retryAtMs === undefined) return false;
  return when === "now" || outcome.retryAtMs <= performance.now();
}
