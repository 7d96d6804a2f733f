// The flags that select several resources.

import { usage } from "../client/errors.ts";
import { given } from "../kernel/objects.ts";
import type { Selection } from "../model/edits/selection.ts";
import type { Definition } from "./definition.ts";

export interface SelectionFlags {
  readonly all?: true;
  readonly node?: string;
  readonly type?: string;
  readonly tag?: string;
}

/** `node` is the help text of --node. */
export function withSelectionFlags(command: Definition, node = "only what runs on this node") {
  return command
    .argument("[resource...]", "ids, or patterns with * (quote them: 'web*')")
    .option("--all", "all resources but fence devices")
    .option("--node <node>", node)
    .option("--type <agent>", "only resources with this agent, such as nginx")
    .option("--tag <tag>", "only what has this tag");
}

/** @throws SystoleError if nothing is selected */
export function selectionOf(ids: readonly string[], { all, node, type, tag }: SelectionFlags): Partial<Selection> {
  if (ids.length === 0 && !all && (node ?? type ?? tag) === undefined)
    throw usage("Name a resource, or choose several with --all, --node, --type or --tag.");
  return given({ ids: ids.length === 0 ? undefined : ids, all, node, type, tag });
}
