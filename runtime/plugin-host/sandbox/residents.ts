// The plugin processes of a node: one for each agent and fence device that is used here. It is started when the CIB names the
// plugin, at the latest when it is called, and then kept. To look at one that nobody uses, it is started and ended again.

import { mkdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { given } from "../../kernel/objects.ts";
import { referenceOf, type SandboxedKind } from "../../model/plugin-kinds.ts";
import type { PluginsStatus } from "../../model/status/schema.ts";
import { errorText } from "../../os/errors.ts";
import { turns } from "../../os/turns.ts";
import type { Trust } from "../catalogue/description.ts";
import {
  createLoader,
  type FoundPlugin,
  type Loader,
  type LoaderOptions,
  type PluginSource,
} from "../catalogue/loader.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import type { Lifetime } from "../lifetime.ts";
import { PluginError } from "../plugin-error.ts";
import { Drain } from "../trust/drain.ts";
import type { PluginEvent, PluginLogLine, PluginReference, SandboxPolicy, UsedPlugin } from "../types.ts";
import type { Debugging } from "./debugging.ts";
import { endLeftovers } from "./leftovers.ts";
import { patiently } from "./patience.ts";
import { type Confinement, findDeno, type GuestProgram, guestProgram, NOBODY } from "./program.ts";
import { Resident } from "./resident.ts";
import { trustedProgram } from "./trusted-program.ts";

/** Why no plugin runs where none can be held and all must be. */
const NOTHING_HOLDS = "there is no Deno for this platform, and requireSandbox is set";

/** A plugin at work: what it is, and where its functions are called. */
export interface RunningPlugin {
  readonly manifest: Manifest;
  readonly resident: Resident;
}

/** Plugins by kind and name, each in its process. */
export interface Residents {
  /**
   * Throws PluginError: `plugin-not-found`, or what is wrong with the plugin. With the lifetime of a call, a plugin that the machine gave no
   * time to start is waited for until that is over.
   */
  load(kind: SandboxedKind, name: string, lifetime?: Lifetime): Promise<RunningPlugin>;
  /** Starts what is used and does not run yet. What cannot be started is told when it is called. */
  keepReady(used: readonly PluginReference[]): void;
  /** Every plugin, usable or refused, by kind and name. */
  all: Loader["all"];
  /** Those that the node's configuration names. */
  configured(): Promise<readonly FoundPlugin[]>;
  /** Runs the present files of an entry of `trustedPlugins` in a new process. Rejects with PluginError; see Loader.reload. */
  reload(path: string): Promise<PluginReference>;
  /** Starts a process for these bytes, whatever else runs. Whoever asks for it ends it. Rejects with PluginError. */
  start(source: PluginSource): Promise<RunningPlugin>;
  /** How far the processes of this node are held. */
  readonly trust: Trust;
  /** The same for the status, with what is used of the plugins that are found here. */
  status(): PluginsStatus;
  /** Ends all processes, but for those of `start`. */
  close(): Promise<void>;
}

/** What the processes of a node have around them. */
export interface ResidentsOptions extends Omit<LoaderOptions, "evaluate"> {
  /** An empty folder, made here, in which the processes stand. */
  readonly folder: string;
  readonly policy: SandboxPolicy;
  /** Versions of the plugin API that run here; those of this release if not given. */
  readonly apis?: readonly number[];
  readonly log: (line: PluginLogLine) => void;
  readonly onEvent: (event: PluginEvent) => void;
  /** Has each process wait for a debugger. Never on a node. */
  readonly debugging?: Debugging;
}

/** Says once how plugins are held here. */
function tellHow(
  { description, confinement, isRoot }: GuestProgram,
  log: ResidentsOptions["log"],
  onEvent: ResidentsOptions["onEvent"],
): void {
  log({ level: "info", text: `Plugins run in ${description}: ${confinement}.` });
  if (isRoot !== true) return;
  const text = `Plugins run as root on this node: ${description}. Install setpriv (package util-linux), or allow this node to change the user of its processes.`;
  onEvent({ kind: "plugin", code: "plugins-run-as-root", text, severity: "warning" });
}

/** Starts processes of plugins on this node, and says how far they are held. */
function createStarter({ folder, policy, apis, log, onEvent, debugging }: ResidentsOptions) {
  mkdirSync(folder, { recursive: true, mode: 0o755 });
  endLeftovers(folder);
  const deno = policy.deno === "none" ? undefined : (policy.deno ?? findDeno());
  const trust: Confinement = deno === undefined ? "not sandboxed" : "sandboxed";
  const startTurn = turns(availableParallelism());
  const uid = policy.uid ?? NOBODY;
  /** Where nothing holds plugins, and they must be held. */
  const refused = deno === undefined && policy.requireSandbox;
  let held = refused ? NOTHING_HOLDS : deno === undefined ? "Node child processes" : "Deno";
  let warned = false;
  const allowed = (shown: string): void => {
    if (deno !== undefined) return;
    if (refused) throw new PluginError("plugin-sandbox", `${shown} is not started: ${NOTHING_HOLDS}.`);
    if (warned) return;
    warned = true;
    const text =
      "Plugins are not sandboxed on this node: there is no Deno for this platform, so they run in Node processes, which nothing holds back.";
    onEvent({ kind: "plugin", code: "not-sandboxed", text, severity: "warning" });
  };
  /** Those that are not closed, also while they are being looked at. */
  const all = new Set<Resident>();
  /** The references of those that were loaded with full trust. */
  const trusted = new Set<string>();
  let described = false;
  const program = async (heapMiB: number): Promise<GuestProgram> => {
    const found = await guestProgram(deno, {
      uid,
      gid: uid,
      heapMiB,
      wall: policy.wall ?? true,
      ...given({ debugging }),
    });
    held = found.description;
    if (!described) tellHow(found, log, onEvent);
    described = true;
    return found;
  };
  const start = async ({ shown, text, module, debugComments, fullTrust }: PluginSource): Promise<RunningPlugin> => {
    if (!fullTrust) allowed(shown);
    const resident = new Resident(shown, text, {
      program: fullTrust ? (heapMiB) => trustedProgram(module, heapMiB, debugging) : program,
      folder,
      startTurn,
      log: (level, said) => log({ level, text: said, plugin: shown }),
      onEnded: (said) => onEvent({ kind: "plugin", code: "plugin-ended", text: said, severity: "error" }),
      onClosed: () => void all.delete(resident),
      ...given({ apis, debugComments, fullTrust }),
    });
    all.add(resident);
    const manifest = await resident.describe();
    if (fullTrust) trusted.add(referenceOf(manifest.kind, manifest.name));
    return { resident, manifest };
  };
  const confinement = (): Omit<PluginsStatus, "used"> => ({
    confinement: refused ? "refused" : trust,
    held,
    ...fullTrustOf(trusted),
  });
  return { start, trust, confinement, closeAll: () => Promise.all([...all].map((resident) => resident.close())) };
}

/** A process that has ended is being started again. */
function asUsed({ resident, ...used }: UsedPlugin & { readonly resident?: Resident }): UsedPlugin {
  return resident !== undefined && resident.pid === undefined ? { ...used, state: "starting" } : used;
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

  /** The one that there is, or a new one. */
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

  /** The next call gets a new process; this one ends when its calls have. */
  retire(key: string): void {
    this.#plugins.get(key)?.then(
      ({ resident }) => this.drain.add(resident),
      () => undefined,
    );
    this.#plugins.delete(key);
  }
}

/** Opens the processes of a node; none is started before something is asked for. */
export function openResidents(options: ResidentsOptions): Residents {
  const { start, trust, confinement, closeAll } = createStarter(options);
  /** Those that the configuration names. */
  let inUse: ReadonlySet<string> = new Set();
  const wanted = new Map<string, UsedPlugin & { readonly resident?: Resident }>();
  const running = new Running();
  let closed = false;
  const ready = (one: PluginReference) =>
    wanted.get(nameOf(one))?.state === "running" && !closed ? running.get(nameOf(one)) : undefined;

  const loader = createLoader({
    ...options,
    async evaluate(source) {
      const plugin = await start(source);
      const name = nameOf(plugin.manifest);
      // The process that was started to look at it is as good as any other, if one is wanted.
      if (wanted.has(name) && running.get(name) === undefined && !closed)
        await running.ensure(name, async () => plugin);
      else await plugin.resident.close();
      return { manifest: plugin.manifest, trust: source.fullTrust ? "full trust" : trust };
    },
  });

  const loadOnce: Residents["load"] = async (kind, name) => {
    const key = nameOf({ kind, name });
    const plugin = referenceOf(kind, name);
    if (!wanted.has(key)) wanted.set(key, { plugin, state: "starting" });
    try {
      const { resident, manifest } = await loadFound(kind, name, key);
      wanted.set(key, { plugin, state: "running", resident, ...given({ cloneMeta: manifest.cloneMeta }) });
      return { resident, manifest };
    } catch (error) {
      // What only somebody who asked for a plan has named is no problem of this node.
      if (inUse.has(key)) wanted.set(key, { plugin, state: "refused", problem: errorText(error) });
      else wanted.delete(key);
      throw error;
    }
  };

  const loadFound = async (kind: SandboxedKind, name: string, key: string): Promise<RunningPlugin> => {
    const { source } = await loader.find(kind, name);
    if (closed) throw new PluginError("plugin-not-found", `${key} is not started any more: this node is closing.`);
    return await running.ensure(key, () => start(source));
  };

  return {
    load: (kind, name, lifetime) => ready({ kind, name }) ?? patiently(() => loadOnce(kind, name), lifetime?.signal),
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
