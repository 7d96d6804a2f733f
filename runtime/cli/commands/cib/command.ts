// Defines `systole cib`: the configuration as an XML document, and its history.

import { type Command, Option } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb, verb, waitVerb } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";
import type { ApplyFlags } from "./handlers.ts";
import type { UndoFlags } from "./history.ts";

const FILE = "a CIB in XML; - reads standard input";
const NUMBER = "its number, as systole cib history shows it";

export function cibCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  const history = () => import("./history.ts");
  return commandGroup("cib", "show, change, compare and verify the CIB", [
    nodeVerb("query", "print the CIB as XML", [
      "systole cib query > cib.xml",
      "systole cib query --section constraints",
    ])
      .option("--section <name>", "only this section: configuration, status, resources, constraints, nodes, …")
      .action(async (options: SessionOptions & { section?: string }) => (await handlers()).queryText(io, options)),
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
      .action(async (file: string, options: ApplyFlags) => (await handlers()).applyFile(io, options, file)),
    nodeVerb("diff", "print the difference between two CIBs, as a patchset in Pacemaker's format", [
      "systole cib diff old.xml new.xml",
      "systole cib diff new.xml",
      "systole cib diff 1 2",
    ])
      .argument("<file>", `${FILE}; or the number of a change, as "systole cib history" shows it: the CIB after it`)
      .argument("[other]", "the CIB to compare with; by default the running one")
      .action(async (file: string, other: string | undefined, options: SessionOptions) =>
        (await handlers()).diffFiles(io, options, file, other),
      ),
    nodeVerb("history", "show who changed the configuration, when and why", [
      "systole cib history",
      "systole cib history --limit 3",
    ])
      .option("--limit <count>", "the number of latest changes to show", "20")
      .action(async (options: SessionOptions & { limit: string }) => (await history()).showHistory(io, options)),
    nodeVerb("show", "show what one change of the history did", ["systole cib show 1"])
      .argument("<number>", NUMBER)
      .action(async (number: string, options: SessionOptions) => (await history()).showChange(io, options, number)),
    waitVerb("undo", "undo one change; refused if later changes conflict with it", [
      "systole cib undo 1 --plan",
      "systole cib undo 1 --reason mistake",
    ])
      .argument("<number>", NUMBER)
      .addOption(new Option("--dry-run", "only show what would change"))
      .action(async (number: string, options: UndoFlags) => (await history()).undoChange(io, options, number)),
    nodeVerb("recover", "start a cluster in which no majority of intact stores is left; changes may be lost", [
      "systole cib recover --accept-loss",
    ])
      .option("--accept-loss", "accept that acknowledged changes of the missing nodes may be lost")
      .action(async (options: SessionOptions & { acceptLoss?: true }) => (await handlers()).recover(io, options)),
    verb("verify", "check a CIB; needs no running node", ["systole cib verify cib.xml"])
      .argument("<file>", FILE)
      .action(async (file: string, options: { json?: true }) => (await handlers()).verifyFile(io, options, file)),
  ]);
}
