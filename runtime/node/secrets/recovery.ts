// Cleans up the resources that failed on this node for lack of a secret, once it has arrived. Their failure would ban
// them from the node.

import { randomUUID } from "node:crypto";
import type { Element } from "../../kernel/cib/element.ts";
import type { Timers } from "../../kernel/driver.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { entriesOf, historiesOf } from "../../model/history/entries.ts";
import { verdictOf } from "../../model/history/verdict.ts";
import { SECRET_REQUEST } from "../../model/records/cluster-secrets.ts";
import type { CoordinatorRequest, RequestOutcome } from "../../services/messages.ts";

/** Changes are collected for this long. It is also the pause before a refused cleanup is repeated. */
const STEP_DELAY_MS = 250;

export interface RecoveryDeps {
  readonly self: { readonly id: number; readonly name: string };
  readonly host: {
    readonly cib: Element;
    readonly standing: { readonly primary: boolean } | undefined;
    request(request: CoordinatorRequest): Promise<RequestOutcome>;
  };
  /** Lists the resources with a start or stop whose result is not in the CIB yet. */
  readonly machine: { readonly pendingResources: readonly string[] };
  readonly has: (name: string) => boolean;
  readonly timers: Pick<Timers, "after">;
}

/**
 * Whether a resource's history has a failure that a missing secret can cause. For a resource agent that is "not
 * installed". A fence device has only one kind of failure.
 */
function mayLackSecret(history: Element): boolean {
  const isDevice = history.attributes["class"] === "stonith";
  return entriesOf(history).some((entry) =>
    isDevice ? verdictOf(entry, true) === "failed" : entry.result === OCF.notInstalled,
  );
}

export class SecretRecovery {
  readonly #deps: RecoveryDeps;
  /**
   * The resources that have missed each secret. An entry stays until a failure shows, because the secret may arrive
   * before the result is in the CIB.
   */
  readonly #missed = new Map<string, Set<string>>();
  #cancelStep: (() => void) | undefined;
  #isClosed = false;

  constructor(deps: RecoveryDeps) {
    this.#deps = deps;
  }

  missed(name: string, owner: string): void {
    this.#missed.set(name, (this.#missed.get(name) ?? new Set<string>()).add(baseId(owner)));
  }

  /** Call after each change of the CIB or the view, and when a secret has arrived. */
  changed(): void {
    if (this.#isClosed || this.#missed.size === 0) return;
    this.#cancelStep ??= this.#deps.timers.after(STEP_DELAY_MS, () => {
      this.#cancelStep = undefined;
      this.#step();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelStep?.();
  }

  #step(): void {
    const { self, host, machine, has } = this.#deps;
    if (host.standing?.primary !== true) return;

    const histories = historiesOf(nodeState(host.cib, `${self.id}`));
    const failed = new Set(histories.filter(mayLackSecret).map(({ attributes }) => baseId(attributes["id"] ?? "")));
    const pending = new Set(machine.pendingResources.map(baseId));

    for (const [name, resources] of this.#missed) {
      for (const resource of has(name) ? resources : []) {
        if (!failed.has(resource)) continue;
        if (pending.has(resource)) this.changed();
        else if (resources.delete(resource)) void this.#cleanUp(name, resource);
      }
      if (resources.size === 0) this.#missed.delete(name);
    }
  }

  async #cleanUp(name: string, resource: string): Promise<void> {
    const { self, host } = this.#deps;
    const id = `${SECRET_REQUEST}${randomUUID()}`;
    const outcome = await host.request({ id, request: "cleanup", resource, node: self.name, who: self.name });
    if (outcome.outcome !== "refused") return;

    this.missed(name, resource);
    this.changed();
  }
}
