// Defines `systole resource action` and `reinit`: the custom actions of agents.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { ActionFlags } from "./action.ts";

export function actionVerbs(io: CliIo): Command[] {
  const handlers = () => import("./action.ts");
  const withFlags = (command: Command): Command =>
    command
      .option("--node <node>", "the node of the instance; needed for a clone, and for a resource that is stopped")
      .option("--timeout <duration>", "how long the action may take", "2min")
      .option("--yes", "do not ask for confirmation");

  return [
    withFlags(
      nodeVerb("action", "run an action that the agent of a resource offers, or list them", [
        "systole resource action database",
        "systole resource action database reinit --node node2",
      ]),
    )
      .argument("<resource>", "its id, or that of its clone")
      .argument("[action]", "its name; without it, the actions are listed")
      .action(async (id: string, name: string | undefined, options: ActionFlags) =>
        name === undefined
          ? (await handlers()).listActions(io, options, id)
          : (await handlers()).runAction(io, options, id, name),
      ),
    withFlags(
      nodeVerb("reinit", 'copy a replica again from the primary: the action "reinit" of its agent', [
        "systole resource reinit database --node node2",
      ]),
    )
      .argument("<resource>", "its id, or that of its clone")
      .action(async (id: string, options: ActionFlags) => (await handlers()).runAction(io, options, id, "reinit")),
  ];
}
