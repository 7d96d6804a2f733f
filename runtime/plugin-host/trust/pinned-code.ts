// Keeps the code with which each running resource was started. The resource's start record (services/start-records/)
// "pins" that code by its digest. It monitors and stops the resource if the node no longer has its plugin.

import { existsSync, readFileSync } from "node:fs";
import { tryOrUndefined } from "../../os/best-effort.ts";
import type { StartRecord } from "../../services/start-records/records.ts";
import type { AgentSource, LoadedAgent } from "../calls/plugin-agents.ts";
import { bundledFiles } from "../catalogue/bundled.ts";
import { digestOf } from "../package/digest.ts";
import { fullTrustSource, type PluginSource } from "../package/module-file.ts";
import { PluginError } from "../plugin-error.ts";
import type { PluginPool, RunningPlugin } from "../sandbox/plugin-pool.ts";
import type { BundleStore } from "./store.ts";

type Code = NonNullable<StartRecord["code"]>;

function bytesOf({ fullTrust, module, text }: PluginSource): Uint8Array {
  return fullTrust ? readFileSync(module) : Buffer.from(text);
}

export class PinnedCode implements AgentSource {
  readonly #plugins: Pick<PluginPool, "load" | "start">;
  readonly #store: BundleStore;
  readonly #bundled = bundledFiles("resource-agent");
  readonly #digests = new WeakMap<PluginSource, string>();
  /** The processes of pinned code, by digest and grants. */
  readonly #running = new Map<string, Promise<RunningPlugin>>();

  constructor(plugins: Pick<PluginPool, "load" | "start">, store: BundleStore) {
    this.#plugins = plugins;
    this.#store = store;
  }

  /** Loads the agent, and stores its code. If the agent cannot be loaded, the `pinned` code is started instead. */
  async load(kind: "resource-agent", name: string, signal?: AbortSignal, pinned?: Code): Promise<LoadedAgent> {
    try {
      const plugin = await this.#plugins.load(kind, name, signal);
      // The plugins of the release are always there, so they are not stored. A failure to store another is ignored,
      // because a full disk is no reason to refuse a monitor or a stop.
      return this.#bundled.has(name) ? plugin : { ...plugin, code: tryOrUndefined(() => this.#keep(plugin, pinned)) };
    } catch (error) {
      if (pinned === undefined || !(error instanceof PluginError)) throw error;

      const key = JSON.stringify(pinned);
      const running = this.#running.get(key) ?? this.#start(name, pinned, error);
      this.#running.set(key, running);
      running.catch(() => this.#running.delete(key));
      return { ...(await running), problem: error.message };
    }
  }

  /** Ends the processes that no record needs. The pool ends the others when it closes. */
  release(pinned: () => readonly Code[]): void {
    for (const [key, running] of this.#running) {
      if (pinned().some((code) => JSON.stringify(code) === key)) continue;
      this.#running.delete(key);
      running.then(({ pluginProcess }) => pluginProcess.close()).catch(() => undefined);
    }
  }

  /** Stores the plugin's code unless it is stored already, and returns what the start record pins. */
  #keep({ source, manifest }: RunningPlugin, pinned: Code | undefined): Code | undefined {
    if (source === undefined) return undefined;

    const sha512 = this.#digests.get(source) ?? digestOf(bytesOf(source));
    const isKept = this.#digests.has(source) && sha512 === pinned?.sha512;
    if (!isKept && !existsSync(this.#store.pathOf(sha512))) this.#store.write(bytesOf(source));
    this.#digests.set(source, sha512);
    return { sha512, permissions: { ...manifest.permissions }, hasFullTrust: source.fullTrust === true };
  }

  async #start(name: string, { sha512, permissions, hasFullTrust }: Code, cause: PluginError): Promise<RunningPlugin> {
    const path = this.#store.pathOf(sha512);
    const bytes = this.#store.read(sha512);
    if (bytes === undefined)
      throw new PluginError(cause.code, `${cause.problem} Its pinned code is missing or damaged.`);

    const shown = `Plugin ${name} (pinned)`;
    const source = hasFullTrust ? fullTrustSource(shown, path) : { shown, module: "", text: `${Buffer.from(bytes)}` };
    const { manifest, pluginProcess } = await this.#plugins.start(source);
    return { manifest: { ...manifest, asked: manifest.permissions, permissions }, pluginProcess };
  }
}
