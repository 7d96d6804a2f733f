// `systole resource …`: what people do with resources.

import type { Command } from "commander";
import type { CliIo } from "../io.ts";
import { family, nodeVerb, planVerb, waitVerb } from "../options.ts";
import { type SelectionFlags, selecting } from "../selection.ts";
import type { SessionOptions } from "../session.ts";
import { actionVerbs } from "./resource-action.ts";
import { bornVerbs, shapeVerbs } from "./resource-verbs.ts";
import type { ManyFlags } from "./resource-work.ts";

interface MoveFlags extends SessionOptions {
  readonly from?: string;
  readonly promoted?: true;
  readonly lifetime?: string;
  readonly wait: boolean;
}

/** The commands. */
export function resourceCommand(io: CliIo): Command {
  const work = () => import("./resource-work.ts");
  return family("resource", "add, change, start, stop, move and explain resources", [
    nodeVerb("list", "show all resources and where they run", ["systole resource list"]).action(
      async (options: SessionOptions) => (await work()).listResources(io, options),
    ),
    ...bornVerbs(io),
    selecting(
      planVerb("start", "let resources run", [
        "systole resource start web",
        "systole resource start --tag shop --wait",
      ]),
    )
      .option("--wait", "return when they run")
      .action(async (ids: readonly string[], options: ManyFlags) => (await work()).startResources(io, options, ids)),
    selecting(
      planVerb("stop", "stop resources and keep them stopped", [
        "systole resource stop web",
        "systole resource stop --type nginx --wait",
      ]),
    )
      .option("--wait", "return when they are stopped")
      .action(async (ids: readonly string[], options: ManyFlags) => (await work()).stopResources(io, options, ids)),
    ...shapeVerbs(io),
    planVerb("move", "move a resource to a node, or away from where it is", [
      "systole resource move web node2",
      "systole resource move web --lifetime PT1H",
    ])
      .argument("<resource>", "its id")
      .argument("[node]", "where it shall run; without it, anywhere but where it runs now")
      .option("--from <node>", "the node it shall leave, where it runs on several")
      .option("--promoted", "of a promotable clone: move its promoted instance")
      .option("--lifetime <duration>", "end of the move, after a time such as 30min or PT1H")
      .option("--no-wait", "return at once instead of when the resource is there")
      .action(async (id: string, node: string | undefined, options: MoveFlags) =>
        (await work()).moveResource(io, options, id, node),
      ),
    waitVerb("clear", "end the moves of a resource", ["systole resource clear web"])
      .argument("<resource>", "its id")
      .option("--node <node>", "only what concerns this node")
      .action(async (id: string, options: SessionOptions & { node?: string }) =>
        (await work()).clearResource(io, options, id),
      ),
    selecting(
      nodeVerb("cleanup", "forget failures, and check the resources again; all when none is chosen", [
        "systole resource cleanup web",
        "systole resource cleanup --node node2",
      ]),
      "only on this node",
    ).action(async (ids: readonly string[], options: SessionOptions & SelectionFlags) =>
      (await work()).cleanupResources(io, options, ids),
    ),
    ...actionVerbs(io),
    nodeVerb("why", "say why a resource runs where it does, or does not run", ["systole resource why web"])
      .argument("<resource>", "its id")
      .action(async (id: string, options: SessionOptions) => {
        const { explainResource } = await import("../explain/explain.ts");
        await explainResource(io, options, id);
      }),
  ]);
}
