// Defines `systole resource`.

import { type Command, Option } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb, planVerb, waitVerb } from "../../options.ts";
import { type SelectionFlags, withSelectionFlags } from "../../selection.ts";
import type { ChangeOptions, SessionOptions } from "../../session.ts";
import { actionVerbs } from "./action-command.ts";
import { editVerbs, lifecycleVerbs } from "./edit-command.ts";
import type { ManyFlags, MoveFlags } from "./handlers.ts";
import type { LogFlags } from "./logs.ts";

const handlers = () => import("./handlers.ts");

export function resourceCommand(io: CliIo): Command {
  return commandGroup("resource", "add, change, start, stop, move and explain resources", [
    nodeVerb("list", "show all resources and where they run", ["systole resource list"]).action(
      async (options: SessionOptions) => (await handlers()).listResources(io, options),
    ),
    nodeVerb("show", "show the configuration, operations, constraints, state and failures of a resource", [
      "systole resource show web",
    ])
      .argument("[resource]", "its id; without it, all are shown")
      .action(async (id: string | undefined, options: SessionOptions) =>
        (await import("./show.ts")).showResources(io, options, id, "resources"),
      ),
    logsVerb(io),
    ...lifecycleVerbs(io),
    withSelectionFlags(
      planVerb("start", "start resources", ["systole resource start web", "systole resource start --tag shop --wait"]),
    )
      .option("--wait", "wait until they run")
      .action(async (ids: readonly string[], options: ManyFlags) =>
        (await handlers()).startResources(io, options, ids),
      ),
    withSelectionFlags(
      planVerb("stop", "stop resources and keep them stopped", [
        "systole resource stop web",
        "systole resource stop --type nginx --wait",
      ]),
    )
      .option("--wait", "wait until they are stopped")
      .action(async (ids: readonly string[], options: ManyFlags) => (await handlers()).stopResources(io, options, ids)),
    ...editVerbs(io),
    ...moveVerbs(io),
    ...recoveryVerbs(io),
    planVerb(
      "debug-start",
      "clear the failures of a stopped resource, have the cluster start it, and show what its agent does",
      ["systole resource debug-start web"],
    )
      .argument("<resource>", "its id; it must be stopped on all nodes")
      .addOption(new Option("--wait").hideHelp())
      .action(async (id: string, options: ChangeOptions) => (await import("./debug.ts")).debugStart(io, options, id)),
    ...actionVerbs(io),
    nodeVerb("why", "explain why a resource runs where it does, or does not run", ["systole resource why web"])
      .argument("<resource>", "its id")
      .action(async (id: string, options: SessionOptions) => {
        const { explainResource } = await import("../../explain/explain.ts");
        await explainResource(io, options, id);
      }),
  ]);
}

function logsVerb(io: CliIo): Command {
  return nodeVerb("logs", "show the output of a service, from all nodes; for administrators", [
    "systole resource logs web",
    "systole resource logs web --node node2 --lines 20",
    "systole resource logs web -f",
  ])
    .argument("<resource>", "its id, or that of its group or clone")
    .option("--node <node>", "only the output on this node")
    .option("-n, --lines <number>", "show this many of the last lines from each node", "100")
    .option("-f, --follow", "follow new lines, until Ctrl-C")
    .action(async (id: string, options: LogFlags) => (await import("./logs.ts")).showLogs(io, options, id));
}

function recoveryVerbs(io: CliIo): Command[] {
  return [
    withSelectionFlags(
      nodeVerb("cleanup", "clear failures, probe again and wait up to 10 s for that; by default all resources", [
        "systole resource cleanup web",
        "systole resource cleanup --node node2",
      ]),
      "only on this node",
    ).action(async (ids: readonly string[], options: SessionOptions & SelectionFlags) =>
      (await handlers()).cleanupResources(io, options, ids),
    ),
    nodeVerb("release", "forget that a resource was started, without stopping it; it can then run twice", [
      "systole resource release old-web",
    ])
      .argument("<resource>", "its id; usually that of a deleted resource")
      .option("--node <node>", "only on this node")
      .action(async (id: string, options: SessionOptions & SelectionFlags) =>
        (await handlers()).releaseResource(io, options, id),
      ),
  ];
}

function moveVerbs(io: CliIo): Command[] {
  return [
    planVerb("move", "move a resource to a node, or away from where it is", [
      "systole resource move web node2",
      "systole resource move web --lifetime PT1H",
    ])
      .argument("<resource>", "its id")
      .argument("[node]", "the target node; by default any but the current one")
      .option("--from <node>", "the node to leave, if it runs on several")
      .option("--promoted", "of a promotable clone: move its promoted instance")
      .option("--lifetime <duration>", "the lifetime of the move, such as 30min or PT1H")
      .option("--no-wait", "do not wait until the resource has moved")
      .action(async (id: string, node: string | undefined, options: MoveFlags) =>
        (await handlers()).moveResource(io, options, id, node),
      ),
    planVerb("ban", "ban a resource from a node: the same as move --from", ["systole resource ban web node2"])
      .argument("<resource>", "its id")
      .argument("[node]", "the node to ban it from; by default the current one")
      .option("--promoted", "of a promotable clone: only keep it from being promoted there")
      .option("--lifetime <duration>", "the lifetime of the ban, such as 30min or PT1H")
      .option("--no-wait", "do not wait until the resource has left")
      .action(async (id: string, from: string | undefined, options: MoveFlags) =>
        (await handlers()).moveResource(io, from === undefined ? options : { ...options, from }, id, undefined),
      ),
    waitVerb("clear", "clear the moves and bans of a resource", ["systole resource clear web"])
      .argument("<resource>", "its id")
      .option("--node <node>", "only those for this node")
      .action(async (id: string, options: SessionOptions & { node?: string }) =>
        (await handlers()).clearResource(io, options, id),
      ),
  ];
}
