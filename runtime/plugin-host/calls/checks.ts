// Calls the functions of agents that are no operations, and remembers those that hang.

import type { Caller, HostContext } from "../capabilities/context.ts";
import type { LoadedAgent } from "./plugin-agents.ts";

export class CheckCalls {
  /**
   * Calls that have outlived their deadline, with their agents. Several would get the agent's process restarted, under
   * the operations in it.
   */
  readonly #hung = new Map<Promise<unknown>, string>();

  isHung({ manifest }: LoadedAgent): boolean {
    return [...this.#hung.values()].includes(manifest.name);
  }

  /** `restrict` keeps the function from changing anything. */
  call(
    { manifest, pluginProcess }: LoadedAgent,
    member: string,
    { signal, contextOf }: Caller,
    restrict: (context: HostContext) => HostContext,
  ): Promise<unknown> {
    const caller = { signal, contextOf: (attempt: AbortSignal) => restrict(contextOf(attempt)), isCheck: true };
    const answer = pluginProcess.call(member, [], 0, caller);
    const noteHung = (): void => void this.#hung.set(answer, manifest.name);
    signal.addEventListener("abort", noteHung, { once: true });

    return answer.finally(() => {
      signal.removeEventListener("abort", noteHung);
      this.#hung.delete(answer);
    });
  }
}
