// The oracle for acknowledged changes. It knows what the client was told, what each disk holds and what the operator
// has done, and nothing of eras or votes. A change may be missing from a primary view only for one of three causes:
//
// 1. No disk has it any more.
// 2. The operator has accepted loss after it was acknowledged, on a side that did not have it.
// 3. A majority of the nodes was restored and has met, and the backup does not have it.

import { childNamed, type Element, element } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { configSection } from "../../../runtime/model/cib/sections.ts";
import { REGISTER_PATH, REGISTER_SET } from "../configuration.ts";

/** Each change adds a property of its own, so that a later one cannot hide its loss. */
export function changeEdit(id: string): CibEdit {
  return { edit: "put", parent: REGISTER_PATH, element: element("nvpair", { id, name: `systole-${id}`, value: "1" }) };
}

/** Oldest first. */
export function changesIn(cib: Element): string[] {
  const set = childNamed(configSection(cib, "crm_config"), "cluster_property_set", REGISTER_SET);
  return set?.children.flatMap(({ attributes }) => attributes["id"] ?? []) ?? [];
}

interface BackupFacts {
  readonly changes: readonly string[];
  /** The nodes in the file of the restored node. */
  readonly voters: readonly number[];
}

export class Ledger {
  #required: readonly string[] = [];
  /** By node: the backups in restored stores that have not been in a primary view yet. */
  readonly #restored = new Map<number, BackupFacts>();

  acknowledged(change: string): void {
    this.#required = [...this.#required, change];
  }

  missingFrom(changes: readonly string[]): string[] {
    return this.#required.filter((change) => !changes.includes(change));
  }

  /** `remaining`: the changes on all disks afterwards. */
  storeReplaced(node: number, remaining: readonly string[], backup?: BackupFacts): void {
    if (backup === undefined) this.#restored.delete(node);
    else this.#restored.set(node, backup);
    this.#keepOnly(remaining);
  }

  /** `side`: the changes on each disk of the view in which `node` has got the command. `isConflict`: the status asks for a choice. */
  lossAccepted(node: number, side: ReadonlyMap<number, readonly string[]>, isConflict = false): void {
    const stores = [...side.values()];
    const newest = stores.find((store) => stores.flat().every((change) => store.includes(change)));
    // The command chooses its node's store if that was restored, or if the stores have diverged.
    const isChoice = isConflict || newest === undefined || this.#restored.has(node);
    this.#keepOnly(isChoice ? (side.get(node) ?? []) : newest);
  }

  /** Returns whether this view completes a restore. */
  primaryFormed(members: readonly number[]): boolean {
    const restored = members.filter((id) => this.#restored.has(id));
    const completed = restored
      .flatMap((id) => this.#restored.get(id) ?? [])
      .filter(({ voters }) => voters.filter((id) => restored.includes(id)).length * 2 > voters.length);

    for (const id of members) this.#restored.delete(id);
    if (completed.length > 0) this.#keepOnly(completed.flatMap(({ changes }) => changes));
    return completed.length > 0;
  }

  #keepOnly(changes: readonly string[]): void {
    this.#required = this.#required.filter((change) => changes.includes(change));
  }
}
