// Defines the `systole cluster` commands.

import { Argument, type Command } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, planVerb, previewVerb } from "../../options.ts";
import type { StartFlags, StopFlags, UnfencedFlags } from "./handlers.ts";
import { setupVerbs } from "./setup-command.ts";

export function clusterCommand(io: CliIo): Command {
  return commandGroup("cluster", "create, join, stop and start a cluster", [
    ...setupVerbs(io),
    stopVerb(io),
    startVerb(io),
    unfencedVerb(io),
  ]);
}

function unfencedVerb(io: CliIo): Command {
  return previewVerb("unfenced", "fail over without fencing, as keepalived does; only for stateless services", [
    "systole cluster unfenced on --plan",
  ])
    .addArgument(new Argument("<state>").choices(["on", "off"]))
    .option("--force", "allow stateful resources, now and later; a partition can destroy their data")
    .action(async (state: "on" | "off", options: UnfencedFlags) =>
      (await import("./handlers.ts")).runUnfenced(io, options, state === "on"),
    );
}

function stopVerb(io: CliIo): Command {
  return previewVerb("stop", "stop all services in their order, then all nodes; no service moves", [
    "systole cluster stop",
    "systole cluster stop --keep-nodes",
  ])
    .option("--keep-nodes", "stop only the services; the nodes keep running")
    .option("--start-again", "start the services automatically when all nodes are back")
    .option("--force", "stop even if unmanaged services keep running")
    .action(async (options: StopFlags) => (await import("./handlers.ts")).runStop(io, options));
}

function startVerb(io: CliIo): Command {
  return planVerb("start", "start all services where they were before the cluster was stopped", [
    "systole cluster start",
    "systole cluster start --without n3",
  ])
    .option("--without <node,...>", "do not wait for these nodes: their services start elsewhere")
    .option("--no-wait", "do not wait until all services run")
    .action(async (options: StartFlags) => (await import("./handlers.ts")).runStart(io, options));
}
