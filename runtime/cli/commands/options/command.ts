// Defines `systole property` and `systole defaults`: cluster properties, and defaults for resources and operations.

import type { Command } from "commander";
import { commandGroup, readVerb, waitVerb } from "../../options.ts";
import type { OptionFlags } from "./handlers.ts";

const handlers = () => import("./handlers.ts");
const options = () => import("../../../client/options.ts");

const ONE = "only this one; its value alone is printed";
const ANY_NAME = "accept unknown names and unsafe settings";

export const propertyCommand = commandGroup("property", "manage cluster properties", [
  readVerb("list", "show all properties: meaning, allowed values and current value", [
    "systole property list",
    "systole property list no-quorum-policy",
  ])
    .argument("[name]", "only this one")
    .runs(handlers, "listOptions", "cluster"),
  readVerb("get", "show the properties that are set", ["systole property get", "systole property get stonith-enabled"])
    .argument("[name]", ONE)
    .runs(handlers, "getProperties"),
  waitVerb("set", "set a property", ["systole property set no-quorum-policy stop"])
    .argument("<name>", "its name")
    .argument("<value>", "the new value")
    .option("--force", ANY_NAME)
    .changes(options, "setProperty", (flags: OptionFlags, name, value) => [name, value, flags]),
  waitVerb("delete", "delete a property, so that its default applies", ["systole property delete batch-limit"])
    .argument("<name>", "its name")
    .changes(options, "setProperty", (_, name) => [name, undefined]),
]);

const withOperations = (verb: Command): Command =>
  verb.option("--operations", "defaults of operations (start, stop, monitor) instead of resources");

export const defaultsCommand = commandGroup("defaults", "manage the defaults of resources and operations", [
  readVerb("list", "show all meta attributes: meaning, allowed values and current value", [
    "systole defaults list",
    "systole defaults list --operations",
  ])
    .configure(withOperations)
    .argument("[name]", "only this one")
    .runs(handlers, "listDefaults"),
  readVerb("get", "show the defaults that are set", ["systole defaults get"])
    .configure(withOperations)
    .option("--conditional", "only those that were set with --when; --json has them only with this option")
    .argument("[name]", ONE)
    .runs(handlers, "getDefaults"),
  waitVerb("set", "set a default", [
    "systole defaults set resource-stickiness 100",
    "systole defaults set timeout 60s --operations",
    'systole defaults set resource-stickiness 20000 --when "date-spec hours=9-16 weekdays=1-5"',
  ])
    .configure(withOperations)
    .option("--when <condition>", "only at these times, written as in a location rule")
    .argument("<name>", "its name")
    .argument("<value>", "the new value")
    .option("--force", ANY_NAME)
    .runs(handlers, "setDefault"),
  waitVerb("delete", "delete a default", ["systole defaults delete resource-stickiness"])
    .configure(withOperations)
    .option("--when <condition>", "the one that was set with this condition")
    .argument("<name>", "its name")
    .runs(handlers, "setDefault", undefined),
]);
