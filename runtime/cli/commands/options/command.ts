// Defines `systole property` and `systole defaults`: cluster properties, and defaults for resources and operations.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb, waitVerb } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";
import type { DefaultFlags, OptionFlags } from "./handlers.ts";

const handlers = () => import("./handlers.ts");
const ONE = "only this one; its value alone is printed";
const ANY_NAME = "accept unknown names";

export function propertyCommand(io: CliIo): Command {
  return commandGroup("property", "manage cluster properties", [
    nodeVerb("list", "show all properties: meaning, allowed values and current value", [
      "systole property list",
      "systole property list no-quorum-policy",
    ])
      .argument("[name]", "only this one")
      .action(async (name: string | undefined, options: SessionOptions) =>
        (await handlers()).listProperties(io, options, name),
      ),
    nodeVerb("get", "show the properties that are set", [
      "systole property get",
      "systole property get stonith-enabled",
    ])
      .argument("[name]", ONE)
      .action(async (name: string | undefined, options: SessionOptions) =>
        (await handlers()).getProperties(io, options, name),
      ),
    waitVerb("set", "set a property", ["systole property set no-quorum-policy stop"])
      .argument("<name>", "its name")
      .argument("<value>", "the new value")
      .option("--force", ANY_NAME)
      .action(async (name: string, value: string, options: OptionFlags) =>
        (await handlers()).setProperty(io, options, name, value),
      ),
    waitVerb("delete", "delete a property, so that its default applies", ["systole property delete batch-limit"])
      .argument("<name>", "its name")
      .action(async (name: string, options: OptionFlags) =>
        (await handlers()).setProperty(io, options, name, undefined),
      ),
  ]);
}

export function defaultsCommand(io: CliIo): Command {
  const withOperations = (verb: Command): Command =>
    verb.option("--operations", "defaults of operations (start, stop, monitor) instead of resources");
  return commandGroup("defaults", "manage the defaults of resources and operations", [
    withOperations(
      nodeVerb("list", "show all meta attributes: meaning, allowed values and current value", [
        "systole defaults list",
        "systole defaults list --operations",
      ]),
    )
      .argument("[name]", "only this one")
      .action(async (name: string | undefined, options: DefaultFlags) =>
        (await handlers()).listDefaults(io, options, name),
      ),
    withOperations(nodeVerb("get", "show the defaults that are set", ["systole defaults get"]))
      .argument("[name]", ONE)
      .action(async (name: string | undefined, options: DefaultFlags) =>
        (await handlers()).getDefaults(io, options, name),
      ),
    withOperations(
      waitVerb("set", "set a default", [
        "systole defaults set resource-stickiness 100",
        "systole defaults set timeout 60s --operations",
      ]),
    )
      .argument("<name>", "its name")
      .argument("<value>", "the new value")
      .option("--force", ANY_NAME)
      .action(async (name: string, value: string, options: DefaultFlags) =>
        (await handlers()).setDefault(io, options, name, value),
      ),
    withOperations(waitVerb("delete", "delete a default", ["systole defaults delete resource-stickiness"]))
      .argument("<name>", "its name")
      .action(async (name: string, options: DefaultFlags) =>
        (await handlers()).setDefault(io, options, name, undefined),
      ),
  ]);
}
