// Calls an agent's checks: the read-only functions, such as `preflight` and `paths`, which are not operations. It
// remembers the checks that hang.

import type { Caller, HostContext } from "../capabilities/context.ts";
import type { LoadedAgent } from "./plugin-agents.ts";

export class CheckCalls {
  /**
   * The checks that have outlived their deadline, with the names of their agents. Such an agent gets no further check,
   * because several hung calls would get its process restarted, and interrupt the operations in it.
   */
  readonly #hung = new Map<Promise<unknown>, string>();

  isHung({ manifest }: LoadedAgent): boolean {
    return [...this.#hung.values()].includes(manifest.name);
  }

  /** Calls the function `member`. `restrict` wraps its context, so that the function can change nothing. */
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
