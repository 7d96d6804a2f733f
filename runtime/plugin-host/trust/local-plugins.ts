// The local plugins, which the node's configuration file names, and their name conflicts with the plugins that were
// added to the cluster (its plugin lock, see agreed.ts). A local plugin with full trust keeps its name. Any other is
// replaced as in an update, once the cluster's version has reported the same states (comparison.ts).

import type { FoundPlugin } from "../catalogue/loader.ts";
import { PluginError } from "../plugin-error.ts";
import type { PluginPool, RunningPlugin } from "../sandbox/plugin-pool.ts";

interface Named {
  readonly kind: string;
  readonly name: string;
}

/** The usable plugins of `plugins` and `trustedPlugins`. */
export class LocalPlugins {
  readonly #pool: Pick<PluginPool, "configured" | "load">;
  readonly #nodeName: string;

  constructor(pool: Pick<PluginPool, "configured" | "load">, nodeName: string) {
    this.#pool = pool;
    this.#nodeName = nodeName;
  }

  async find({ kind, name }: Named): Promise<FoundPlugin | undefined> {
    const all = await this.#pool.configured();
    return all.find((one) => one.kind === kind && one.name === name && one.problem === undefined);
  }

  /** Why no plugin of the cluster can have this kind and name here. Undefined if one can. */
  async objection(named: Named): Promise<string | undefined> {
    const local = await this.find(named);
    if (local?.trust !== "full trust") return undefined;
    return `${this.#nodeName} runs the ${named.kind} ${named.name} with full trust (${local.file} in trustedPlugins), and no plugin of the cluster can replace that.`;
  }

  /** Throws PluginError `plugin-duplicate` with the objection. */
  async refuseTrusted(named: Named): Promise<void> {
    const objection = await this.objection(named);
    if (objection !== undefined) throw new PluginError("plugin-duplicate", objection);
  }

  /** Starts the local plugin of that name, to compare a successor with it. */
  async running(named: Named): Promise<RunningPlugin | undefined> {
    const { kind } = (await this.find(named)) ?? {};
    return kind === undefined || kind === "transport" ? undefined : await this.#pool.load(kind, named.name);
  }
}
