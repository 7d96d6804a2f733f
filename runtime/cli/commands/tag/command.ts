// Defines `systole tag`: named sets of resources.

import { commandGroup, readVerb, waitVerb, withIfMissing } from "../../options.ts";

const tags = () => import("../../../client/tags.ts");

export const tagCommand = commandGroup("tag", "manage tags, which name sets of resources", [
  readVerb("list", "show the tags and their resources", ["systole tag list"])
    .argument("[tag]", "only this one")
    .runs(() => import("./handlers.ts"), "listTags"),
  waitVerb("add", "add resources to a tag", ["systole tag add shop web database"])
    .argument("<tag>", "its name; it is created if necessary")
    .argument("<resource...>", "the resources to add")
    .configure(withIfMissing)
    .changes(tags, "tagResources"),
  waitVerb("remove", "remove resources from a tag, or delete the tag", [
    "systole tag remove shop web",
    "systole tag remove shop",
  ])
    .argument("<tag>", "its name")
    .argument("[resource...]", "only these; without any, the tag is deleted")
    .changes(tags, "untagResources"),
]);
