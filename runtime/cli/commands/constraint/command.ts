// Defines `systole constraint`: location, colocation and order constraints, written as sentences.

import type { Command } from "commander";
import { FORMS } from "../../../model/constraint-forms.ts";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb, waitVerb } from "../../options.ts";
import type { ChangeOptions, SessionOptions } from "../../session.ts";
import type { AddFlags } from "./handlers.ts";

export function constraintCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  const forms = FORMS.map(([form]) => `systole constraint add ${form}`);
  return commandGroup("constraint", "manage location, colocation and order constraints", [
    nodeVerb("list", "show all constraints as sentences, with their ids", [
      "systole constraint list",
      "systole constraint list web",
    ])
      .argument("[resource]", "only those that name this resource")
      .action(async (id: string | undefined, options: SessionOptions) =>
        (await handlers()).listConstraints(io, options, id),
      ),
    waitVerb("add", "add a location, colocation or order constraint", forms)
      .argument("<words...>", "a sentence, as in the examples")
      .option("--id <id>", "its id; without it, one is derived from the sentence")
      .action(async (words: readonly string[], options: AddFlags) =>
        (await handlers()).createConstraint(io, options, words),
      ),
    waitVerb("remove", "remove a constraint", [
      "systole constraint remove web-with-database",
      "systole constraint remove web with database",
    ])
      .argument("<id...>", "its id, or its sentence")
      .action(async (words: readonly string[], options: ChangeOptions) =>
        (await handlers()).deleteConstraint(io, options, words),
      ),
  ]);
}
