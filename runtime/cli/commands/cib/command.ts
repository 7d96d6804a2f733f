// Defines `systole cib`: the configuration as an XML document, and its history.

import { Option } from "commander";
import { commandGroup, nodeVerb, readVerb, verb, waitVerb, withIdleWait } from "../../options.ts";

const handlers = () => import("./handlers.ts");
const history = () => import("./history.ts");

const FILE = "a CIB in XML; - reads standard input";
const NUMBER = "its number, as systole cib history shows it";

export const cibCommand = commandGroup("cib", "show, change, compare and verify the CIB", [
  readVerb("query", "print the CIB as XML", ["systole cib query > cib.xml", "systole cib query --section constraints"])
    .option("--section <name>", "only this section: configuration, status, resources, constraints, nodes, …")
    .runs(handlers, "queryText"),
  waitVerb("apply", "replace the configuration with that of a file", [
    "systole cib apply cib.xml",
    "systole cib query | sed s/10s/5s/ | systole cib apply -",
    "systole cib apply cib.xml --plan",
  ])
    .argument("<file>", FILE)
    .addOption(new Option("--dry-run", "only show what would change"))
    .option(
      "--force",
      "apply it even if the running configuration has changed since the file was written, or its agents cannot run it",
    )
    .runs(handlers, "applyFile"),
  readVerb("diff", "print the difference between two CIBs, as a patchset in Pacemaker's format", [
    "systole cib diff old.xml new.xml",
    "systole cib diff new.xml",
    "systole cib diff 1 2",
  ])
    .argument("<file>", `${FILE}; or the number of a change, as "systole cib history" shows it: the CIB after it`)
    .argument("[other]", "the CIB to compare with; by default the running one")
    .runs(handlers, "diffFiles"),
  readVerb("history", "show who changed the configuration, when and why", [
    "systole cib history",
    "systole cib history --limit 3",
  ])
    .option("--limit <count>", "the number of latest changes to show", "20")
    .runs(history, "showHistory"),
  readVerb("show", "show what one change of the history did", ["systole cib show 1"])
    .argument("<number>", NUMBER)
    .runs(history, "showChange"),
  waitVerb("undo", "undo one change; refused if later changes conflict with it", [
    "systole cib undo 1 --plan",
    "systole cib undo 1 --reason mistake",
  ])
    .argument("<number>", NUMBER)
    .addOption(new Option("--dry-run", "only show what would change"))
    .runs(history, "undoChange"),
  nodeVerb("recover", "start a cluster in which no majority of intact stores is left; changes may be lost", [
    "systole cib recover --accept-loss",
  ])
    .option("--accept-loss", "accept that acknowledged changes of the missing nodes may be lost")
    .configure(withIdleWait)
    .runs(handlers, "recover"),
  verb("verify", "check a CIB; needs no running node", ["systole cib verify cib.xml"])
    .harmless()
    .argument("<file>", FILE)
    .runs(handlers, "verifyFile"),
]);
