// The pool of a node's plugin processes, one per plugin in use. A process starts when the CIB names its plugin or on
// the first call, and is then kept, except for that of an idle agent. An unused plugin is started only briefly, to read
// its manifest.

import { mkdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { given } from "../../kernel/objects.ts";
import { referenceOf, type SandboxedKind } from "../../model/plugin-kinds.ts";
import type { Trust } from "../../model/plugins/schema.ts";
import type { PluginsStatus } from "../../model/status/schema.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { errorText } from "../../os/errors.ts";
import { setBounded } from "../bounded-map.ts";
import {
  createLoader,
  type FoundPlugin,
  type Loader,
  type LoaderOptions,
  type PluginSource,
} from "../catalogue/loader.ts";
import { checkManifest, type Manifest } from "../catalogue/manifest.ts";
import { PluginError } from "../plugin-error.ts";
import { Drain } from "../trust/drain.ts";
import type { PluginEvent, PluginLogLine, PluginReference, SandboxPolicy, UsedPlugin } from "../types.ts";
import type { Debugging } from "./debugging.ts";
import { retryLateStart } from "./late-start.ts";
import { killLeftovers } from "./leftovers.ts";
import { PluginProcess } from "./plugin-process.ts";
import { type Confinement, findDeno, type GuestProgram, guestProgram, NOBODY } from "./program.ts";
import type { Residency } from "./residency.ts";
import { trustedProgram } from "./trusted-program.ts";

const NO_SANDBOX = "there is no Deno for this platform, and requireSandbox is set";
const MAX_WARNED_PLUGINS = 256;

export interface RunningPlugin {
  readonly manifest: Manifest;
  readonly pluginProcess: PluginProcess;
  /** What the process runs. Present for a plugin that was loaded by its name. */
  readonly source?: PluginSource;
}

export interface PluginPool {
  /**
   * Returns the running plugin, and starts it if necessary. Throws PluginError: `plugin-not-found`, or the plugin's own
   * problem. A start that fails on a busy machine is retried until `signal` fires.
   */
  load(kind: SandboxedKind, name: string, signal?: AbortSignal): Promise<RunningPlugin>;
  /** Starts these plugins in the background. A failure is reported when the plugin is called. */
  keepReady(used: readonly PluginReference[]): void;
  /** Every plugin, usable or refused, by kind and name. */
  all: Loader["all"];
  configured(): Promise<readonly FoundPlugin[]>;
  /** Restarts an entry of `trustedPlugins` from its current files. Rejects with PluginError; see Loader.reload. */
  reload(path: string): Promise<PluginReference>;
  /** Starts a separate process, which the caller must close. Rejects with PluginError. */
  start(source: PluginSource): Promise<RunningPlugin>;
  readonly trust: Trust;
  status(): PluginsStatus;
  /** Terminates all processes except those of `start`. */
  close(): Promise<void>;
}

export interface PluginPoolOptions extends Omit<LoaderOptions, "evaluate"> {
  /** The empty working directory of the processes. It is created here. */
  readonly directory: string;
  readonly policy: SandboxPolicy;
  /** Supported plugin API versions. Default: this release's. */
  readonly apis?: readonly number[];
  readonly log: (line: PluginLogLine) => void;
  readonly onEvent: (event: PluginEvent) => void;
  /** Makes each process wait for a debugger. Never set on a node. */
  readonly debugging?: Debugging;
  /** Tracks the agents whose processes may exit when idle. Without it, none does. */
  readonly residency?: Residency;
}

function reportConfinement(
  { description, confinement, isRoot }: GuestProgram,
  log: PluginPoolOptions["log"],
  onEvent: PluginPoolOptions["onEvent"],
): void {
  log({ level: "info", text: `Plugins run in ${description}: ${confinement}.` });
  if (isRoot !== true) return;
  const text = `Plugins run as root on this node: ${description}. Install setpriv (package util-linux), or allow this node to change the user of its processes.`;
  onEvent({ kind: "plugin", code: "plugins-run-as-root", text, severity: "warning" });
}

/** Reports the unknown members of a plugin once, although its process may be started many times. */
function warningReporter(onEvent: PluginPoolOptions["onEvent"]): (manifest: Manifest) => void {
  const reported = new Map<string, true>();
  return ({ kind, name, warnings = [] }) => {
    const text = `Plugin ${referenceOf(kind, name)}: ${warnings.join(" ")}`;
    if (warnings.length === 0 || reported.has(text)) return;

    setBounded(reported, text, true, MAX_WARNED_PLUGINS);
    onEvent({ kind: "plugin", code: "plugin-manifest", text, severity: "warning" });
  };
}

/**
 * Lets the process of a sandboxed agent exit when idle. Other plugins keep theirs: a fence must not wait for a process,
 * and code with full trust may work between its calls.
 */
function allowIdleExit(residency: Residency, { manifest: { kind, name }, pluginProcess }: RunningPlugin): void {
  if (kind !== "resource-agent") return;
  residency.add(pluginProcess, name);
  pluginProcess.exitWhenIdle({ timers: residency.timers, isNeeded: () => residency.hasResources(name) });
}

/**
 * Starts plugin processes, and reports how they are confined. A plugin with full trust runs without a sandbox
 * (README.md).
 */
function createStarter({ directory, policy, apis, log, onEvent, debugging, residency }: PluginPoolOptions) {
  mkdirSync(directory, { recursive: true, mode: 0o755 });
  killLeftovers(directory);

  const deno = policy.deno === "none" ? undefined : (policy.deno ?? findDeno());
  const trust: Confinement = deno === undefined ? "not sandboxed" : "sandboxed";
  const startTurn = concurrencyLimit(availableParallelism());
  const uid = policy.uid ?? NOBODY;
  /** A sandbox is required, but unavailable. */
  const refused = deno === undefined && policy.requireSandbox;
  let confinementText = refused ? NO_SANDBOX : deno === undefined ? "Node child processes" : "Deno";

  let hasWarned = false;
  /** Throws if a sandbox is required but unavailable. Warns once if plugins run without one. */
  const checkMayStart = (shown: string): void => {
    if (deno !== undefined) return;
    if (refused) throw new PluginError("plugin-sandbox", `${shown} is not started: ${NO_SANDBOX}.`);
    if (hasWarned) return;
    hasWarned = true;
    const text =
      "Plugins are not sandboxed on this node: there is no Deno for this platform, so they run in unconfined Node.js processes.";
    onEvent({ kind: "plugin", code: "not-sandboxed", text, severity: "warning" });
  };

  /** All processes, including those that were started only to read a manifest. */
  const all = new Set<PluginProcess>();
  /** The references of the plugins that were loaded with full trust. */
  const trusted = new Set<string>();
  const reportWarnings = warningReporter(onEvent);

  let described = false;
  const program = async (heapMiB: number): Promise<GuestProgram> => {
    const found = await guestProgram(deno, {
      uid,
      gid: uid,
      heapMiB,
      wall: policy.wall ?? true,
      ...given({ debugging }),
    });
    confinementText = found.description;
    if (!described) reportConfinement(found, log, onEvent);
    described = true;
    return found;
  };

  const start = async (source: PluginSource): Promise<RunningPlugin> => {
    const { shown, text, module, debugComments, fullTrust } = source;
    if (!fullTrust) checkMayStart(shown);
    const pluginProcess = new PluginProcess(shown, text, {
      program: fullTrust ? (heapMiB) => trustedProgram(module, heapMiB, debugging) : program,
      directory,
      startTurn,
      log: (level, output, origin) => log({ level, text: output, plugin: shown, ...given({ origin }) }),
      onEnded: (output) => onEvent({ kind: "plugin", code: "plugin-ended", text: output, severity: "error" }),
      onClosed() {
        all.delete(pluginProcess);
        residency?.remove(pluginProcess);
      },
      ...given({ apis, debugComments, fullTrust }),
    });
    all.add(pluginProcess);

    const manifest = await pluginProcess.describe();
    reportWarnings(manifest);
    if (fullTrust) trusted.add(referenceOf(manifest.kind, manifest.name));
    else if (residency !== undefined) allowIdleExit(residency, { pluginProcess, manifest });
    return { pluginProcess, manifest, source };
  };

  const confinement = (): Omit<PluginsStatus, "used"> => ({
    confinement: refused ? "refused" : trust,
    held: confinementText,
    ...fullTrustOf(trusted),
  });
  return {
    start,
    allowed: checkMayStart,
    trust,
    confinement,
    closeAll: () => Promise.all([...all].map((pluginProcess) => pluginProcess.close())),
  };
}

/** The status of a plugin, which is "starting" again while its process is restarted. */
function asUsed({ pluginProcess, ...used }: UsedPlugin & { readonly pluginProcess?: PluginProcess }): UsedPlugin {
  return pluginProcess?.isReady === false ? { ...used, state: "starting" } : used;
}

function fullTrustOf(references: ReadonlySet<string>): Pick<PluginsStatus, "fullTrust"> {
  return references.size === 0 ? {} : { fullTrust: [...references].sort() };
}

const nameOf = ({ kind, name }: Pick<Manifest, "kind" | "name">): string => `${kind} ${name}`;

/** The process of each plugin that has one, by kind and name. */
class Running {
  readonly #plugins = new Map<string, Promise<RunningPlugin>>();
  readonly drain = new Drain();

  get(key: string): Promise<RunningPlugin> | undefined {
    return this.#plugins.get(key);
  }

  async ensure(key: string, start: () => Promise<RunningPlugin>): Promise<RunningPlugin> {
    const known = this.#plugins.get(key) ?? start();
    this.#plugins.set(key, known);
    try {
      return await known;
    } catch (error) {
      if (this.#plugins.get(key) === known) this.#plugins.delete(key);
      throw error;
    }
  }

  /** Retires a plugin's process: it exits when its calls have ended, and the next call gets a new process. */
  retire(key: string): void {
    this.#plugins.get(key)?.then(
      ({ pluginProcess }) => this.drain.add(pluginProcess),
      () => undefined,
    );
    this.#plugins.delete(key);
  }
}

/** Opens the pool. It starts no process until one is requested. */
export function openPluginPool(options: PluginPoolOptions): PluginPool {
  const { start, allowed: checkMayStart, trust, confinement, closeAll } = createStarter(options);
  /** The plugins that the configuration names. */
  let inUse: ReadonlySet<string> = new Set();
  /** The plugins that have been requested, with their state for the status. */
  const wanted = new Map<string, UsedPlugin & { readonly pluginProcess?: PluginProcess }>();
  const running = new Running();
  let closed = false;
  const ready = (one: PluginReference) =>
    wanted.get(nameOf(one))?.state === "running" && !closed ? running.get(nameOf(one)) : undefined;

  const loader = createLoader({
    ...options,
    async evaluate(source, summary) {
      // A plugin of the release comes with its definition as data, so no process is needed to read it.
      if (summary !== undefined) {
        checkMayStart(source.shown);
        return { manifest: checkManifest(summary, source.shown, options.apis), trust };
      }

      const plugin = await start(source);
      const name = nameOf(plugin.manifest);
      // Keeps the process that was started for the evaluation, if the plugin is needed.
      if (wanted.has(name) && running.get(name) === undefined && !closed)
        await running.ensure(name, async () => plugin);
      else await plugin.pluginProcess.close();
      return { manifest: plugin.manifest, trust: source.fullTrust ? "full trust" : trust };
    },
  });

  const loadOnce: PluginPool["load"] = async (kind, name) => {
    const key = nameOf({ kind, name });
    const plugin = referenceOf(kind, name);
    if (!wanted.has(key)) wanted.set(key, { plugin, state: "starting" });
    try {
      const found = await loadFound(kind, name, key);
      const { pluginProcess, manifest } = found;
      wanted.set(key, {
        plugin,
        state: "running",
        pluginProcess,
        ...given({ cloneMeta: manifest.cloneMeta }),
      });
      return found;
    } catch (error) {
      // A plugin that only a preview named is not a problem of this node.
      if (inUse.has(key)) wanted.set(key, { plugin, state: "refused", problem: errorText(error) });
      else wanted.delete(key);
      throw error;
    }
  };

  const loadFound = async (kind: SandboxedKind, name: string, key: string): Promise<RunningPlugin> => {
    const { source } = await loader.find(kind, name);
    if (closed)
      throw new PluginError("plugin-not-found", `${key} is not started any more: this node is shutting down.`);
    return await running.ensure(key, () => start(source));
  };

  return {
    load: (kind, name, signal) => ready({ kind, name }) ?? retryLateStart(() => loadOnce(kind, name), signal),
    keepReady(used) {
      inUse = new Set(used.map(nameOf));
      for (const [key, { state }] of wanted) if (state === "refused" && !inUse.has(key)) wanted.delete(key);
      for (const one of used) if (!wanted.has(nameOf(one))) loadOnce(one.kind, one.name).catch(() => undefined);
    },
    all: (wanted) => loader.all(wanted),
    configured: () => loader.configured(),
    async reload(path) {
      const one = await loader.reload(path);
      running.retire(nameOf(one));
      await loadOnce(one.kind, one.name);
      return one;
    },
    start,
    trust,
    status: () => ({ ...confinement(), used: [...wanted.values()].map(asUsed) }),
    async close() {
      closed = true;
      await Promise.all([running.drain.close(), closeAll()]);
    },
  };
}
