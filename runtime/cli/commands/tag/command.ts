// Defines `systole tag`: named sets of resources.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb, planVerb } from "../../options.ts";
import type { ChangeOptions, SessionOptions } from "../../session.ts";

export function tagCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  return commandGroup("tag", "manage tags, which name sets of resources", [
    nodeVerb("list", "show the tags and their resources", ["systole tag list"])
      .argument("[tag]", "only this one")
      .action(async (tag: string | undefined, options: SessionOptions) =>
        (await handlers()).listTags(io, options, tag),
      ),
    planVerb("add", "add resources to a tag", ["systole tag add shop web database"])
      .argument("<tag>", "its name; it is created if necessary")
      .argument("<resource...>", "the resources to add")
      .action(async (tag: string, ids: readonly string[], options: ChangeOptions) =>
        (await handlers()).tagResources(io, options, tag, ids),
      ),
    planVerb("remove", "remove resources from a tag, or delete the tag", [
      "systole tag remove shop web",
      "systole tag remove shop",
    ])
      .argument("<tag>", "its name")
      .argument("[resource...]", "only these; without any, the tag is deleted")
      .action(async (tag: string, ids: readonly string[], options: ChangeOptions) =>
        (await handlers()).untagResources(io, options, tag, ids),
      ),
  ]);
}
