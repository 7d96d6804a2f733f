// The same way to mean several resources in each command that can take several.

import type { Command } from "commander";
import type { ApiClient } from "../client/connection.ts";
import { given } from "../kernel/objects.ts";
import { type Selection, selectResources, wholes } from "../model/edits/selection.ts";
import { EXIT } from "../os/errors.ts";
import { CliFailure, refused } from "./failure.ts";
import { queryCib } from "./session.ts";

/** The options that choose resources. */
export interface SelectionFlags {
  readonly all?: true;
  readonly node?: string;
  readonly type?: string;
  readonly tag?: string;
}

/** Adds the argument and the options. `node`: what naming one means. */
export function selecting(command: Command, node = "only what runs on this node"): Command {
  return command
    .argument("[resource...]", "ids, also with * for any letters (quote them: 'web*')")
    .option("--all", "all resources but fence devices")
    .option("--node <node>", node)
    .option("--type <agent>", "only resources with this agent, such as nginx")
    .option("--tag <tag>", "only what has this tag");
}

/**
 * The resources that are meant now, without parts of others. What runs where may differ a moment later, so a command that makes several
 * changes settles it before.
 */
export async function chosenNow(client: ApiClient, selection: Selection): Promise<readonly string[]> {
  const { cib } = await queryCib(client);
  const chosen = selectResources(cib, selection);
  if ("refused" in chosen) throw refused(chosen.code ?? "not-found", chosen.refused);
  return wholes(cib, chosen);
}

/** What a command line means. @throws CliFailure when it means nothing */
export function selectionOf(ids: readonly string[], { all, node, type, tag }: SelectionFlags): Selection {
  if (ids.length === 0 && !all && (node ?? type ?? tag) === undefined) {
    const text = "Name a resource, or choose several with --all, --node, --type or --tag. Nothing was changed.";
    throw new CliFailure("usage", EXIT.usage, text);
  }
  return { ids, ...given({ all, node, type, tag }) };
}
