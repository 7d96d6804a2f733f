// Remembers the IDs of the virtual machines that had a name at the last search, so that a fence device notices when the
// name passes to another machine. Every node reads the power of its peers regularly, so each has its own record, which
// survives its restarts.

import { AgentError, type BaseContext } from "systole/sdk";

type Context = Pick<BaseContext<unknown>, "state" | "log">;

export class KnownIds {
  readonly #ctx: Context;
  readonly #name: string;
  readonly #key: string;

  /** `scope`: where the IDs are valid, such as a region. */
  constructor(ctx: Context, scope: string, name: string) {
    this.#ctx = ctx;
    this.#name = name;
    this.#key = `ids ${scope} ${name}`;
  }

  async read(): Promise<string[]> {
    return (await this.#ctx.state.get(this.#key))?.split(" ") ?? [];
  }

  /** Only warns if that fails, because a full disk must not prevent a fence. */
  async write(ids: readonly string[]): Promise<void> {
    const { state, log } = this.#ctx;
    await state
      .set(this.#key, ids.join(" "))
      .catch((error) => log.warn(`The ID of "${this.#name}" was not saved: ${error}`));
  }

  /**
   * Records `id` as the only machine with the name. Rejects if that machine is off while a former holder of the name
   * may run: `id` may then be a clone, and its "off" would say nothing about the node.
   */
  async adopt(id: string, mayRun: (id: string) => Promise<boolean>): Promise<void> {
    for (const formerId of await this.read()) {
      if (formerId === id || (await mayRun(id)) || !(await mayRun(formerId))) continue;
      throw new AgentError(
        "not-configured",
        `The name "${this.#name}" has passed to ${id}, which is off, from ${formerId}, which is not. Write the ID of the node's machine in pcmk_host_map.`,
      );
    }

    await this.write([id]);
  }
}
