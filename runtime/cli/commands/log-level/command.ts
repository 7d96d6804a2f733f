// Defines `systole log-level`.

import { commandGroup, nodeVerb, readVerb } from "../../options.ts";

const handlers = () => import("./handlers.ts");

const NODE_HELP = "only this member; without it, all members";

export const logLevelCommand = commandGroup("log-level", "change how much the nodes log, without a restart", [
  readVerb("get", "show the log level of each member", ["systole log-level get"])
    .option("--node <node>", NODE_HELP)
    .runs(handlers, "runGet"),
  nodeVerb("set", "change the log level for a while", [
    "systole log-level set debug",
    "systole log-level set debug --node n2 --lifetime 10min",
  ])
    .choice("<level>", "", ["debug", "info", "warn", "error"])
    .option("--node <node>", NODE_HELP)
    .option("--lifetime <duration>", "the time after which the configured level applies again", "1h")
    .runs(handlers, "runSet"),
  nodeVerb("reset", "return to the configured log level", ["systole log-level reset"])
    .option("--node <node>", NODE_HELP)
    .runs(handlers, "runSet", undefined),
]);
