// Cleans up resources that failed only because their plugin was missing, once the cluster approves that plugin or a new
// version of it.

import type { Element } from "../../../kernel/cib/element.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { historyPlaces } from "../../../model/cib/status-section.ts";
import { recordedResult } from "../../../model/history/entries.ts";
import { isPluginKind, KINDS } from "../../../model/plugin-kinds.ts";
import { crmConfig, type LockedPlugin, readPluginLock } from "../../../model/records/plugin-lock.ts";
import { cleanUp } from "../cleanup.ts";
import type { ControllerContext } from "../effects.ts";
import type { StatusWriter } from "../status/status-writer.ts";

export class NewPlugins {
  #writer: StatusWriter | undefined;
  #config: Element | undefined;
  /** The approved hash, by kind and name. */
  #known: ReadonlyMap<string, string> = new Map();

  reprobe(context: ControllerContext): void {
    const config = crmConfig(context.writer.working);
    if (config === this.#config && context.writer === this.#writer) return;
    const approved = readPluginLock(context.writer.working).plugins.filter(
      ({ current }) => current.grants !== undefined,
    );
    const before = this.#known;
    this.#known = new Map(approved.map((plugin) => [keyOf(plugin), plugin.current.sha512]));
    this.#config = config;
    // A new coordinator has no baseline to compare with.
    const isNewHere = context.writer !== this.#writer;
    this.#writer = context.writer;
    if (isNewHere) return;
    for (const plugin of approved)
      if (before.get(keyOf(plugin)) !== plugin.current.sha512) cleanUpMissing(plugin, context);
  }
}

function keyOf({ kind, name }: LockedPlugin): string {
  return `${kind} ${name}`;
}

function cleanUpMissing({ kind, name }: LockedPlugin, context: ControllerContext): void {
  if (!isPluginKind(kind)) return;
  for (const { nodeName: node, history } of historyPlaces(context.writer.working)) {
    if (KINDS[kind].usedBy(history) === name && wasNeverInstalled(history))
      cleanUp({ resource: idOf(history), node }, context);
  }
}

/** True if every recorded result is "not installed". */
function wasNeverInstalled({ children }: Element): boolean {
  return children.length > 0 && children.every((entry) => recordedResult(entry) === OCF.notInstalled);
}
