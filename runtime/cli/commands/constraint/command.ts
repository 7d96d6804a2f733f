// Defines `systole constraint`: location, colocation and order constraints, written as sentences.

import { FORMS } from "../../../model/constraint-forms.ts";
import { commandGroup, readVerb, waitVerb, withIfMissing } from "../../options.ts";

const handlers = () => import("./handlers.ts");

const forms = FORMS.map(([form]) => `systole constraint add ${form}`);

export const constraintCommand = commandGroup("constraint", "manage location, colocation and order constraints", [
  readVerb("list", "show all constraints as sentences, with their ids", [
    "systole constraint list",
    "systole constraint list web",
  ])
    .argument("[resource]", "only those that name this resource")
    .runs(handlers, "listConstraints"),
  waitVerb("add", "add a location, colocation or order constraint", forms)
    .argument("<words...>", "a sentence, as in the examples")
    .option("--id <id>", "its id; without it, one is derived from the sentence")
    .configure(withIfMissing)
    .runs(handlers, "createConstraint"),
  waitVerb("remove", "remove a constraint", [
    "systole constraint remove web-with-database",
    "systole constraint remove web with database",
  ])
    .argument("<id...>", "its id, or its sentence")
    .runs(handlers, "deleteConstraint"),
]);
