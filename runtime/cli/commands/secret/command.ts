// Defines the `systole secret` commands.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";
import type { DeleteFlags, SetFlags } from "./handlers.ts";

export function secretCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  return commandGroup("secret", "manage secrets, which are stored outside the configuration", [
    nodeVerb("list", "show the secrets, who uses them and which nodes lack them; never a value", [
      "systole secret list",
    ]).action(async (options: SessionOptions) => (await handlers()).runList(io, options)),
    nodeVerb("set", "store or replace a secret on all nodes; the value comes from a prompt, stdin or a file", [
      "systole secret set bmc-password",
      "systole secret set api-token --file token.txt",
    ])
      .argument("<secret>", "its name")
      .option("--file <file>", "read the value from this file")
      .action(async (name: string, options: SetFlags) => (await handlers()).runSet(io, options, name)),
    nodeVerb("delete", "erase a secret from all nodes", ["systole secret delete api-token"])
      .argument("<secret>", "its name")
      .option("--force", "delete it although the configuration refers to it")
      .action(async (name: string, options: DeleteFlags) => (await handlers()).runDelete(io, options, name)),
  ]);
}
