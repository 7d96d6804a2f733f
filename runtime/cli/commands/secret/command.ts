// Defines the `systole secret` commands.

import { commandGroup, nodeVerb, readVerb, withIdleWait, withIfMissing } from "../../options.ts";

const handlers = () => import("./handlers.ts");

export const secretCommand = commandGroup("secret", "manage secrets, which are stored outside the configuration", [
  readVerb("list", "show the secrets, who uses them and which nodes lack them; never a value", [
    "systole secret list",
  ]).runs(handlers, "runList"),
  nodeVerb("set", "store or replace a secret on all nodes; the value comes from a prompt, stdin or a file", [
    "systole secret set bmc-password",
    "systole secret set api-token --file token.txt",
  ])
    .argument("<secret>", "its name")
    .option("--file <file>", "read the value from this file")
    .configure(withIfMissing)
    .configure(withIdleWait)
    .runs(handlers, "runSet"),
  nodeVerb("delete", "erase a secret from all nodes", ["systole secret delete api-token"])
    .argument("<secret>", "its name")
    .option("--force", "delete it although the configuration refers to it")
    .configure(withIdleWait)
    .runs(handlers, "runDelete"),
]);
