// Defines `systole migrate`, which hands the services of a Pacemaker cluster over to Systole, and `migrate back`.

import { type Command, Option } from "commander";
import { SystoleError } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { checkVerb } from "../../migrate/check/command.ts";
import { choiceOptions } from "../../migrate/choice-options.ts";
import { verb } from "../../options.ts";
import type { MigrateFlags } from "./handlers.ts";

const SSH = "ssh -o BatchMode=yes -o ConnectTimeout=10";

function handoverOptions(command: Command): Command {
  return command
    .option("--yes", "do not ask for confirmation")
    .addOption(new Option("--ssh <command>", "runs a command on another node, as root").default(SSH))
    .option("--no-ssh", "do not reach the other nodes: you run this command on each")
    .option(
      "--without <nodes>",
      "continue without these nodes, separated by commas: you have verified that they are off",
    )
    .addOption(new Option("--follow").hideHelp());
}

/** A command takes the options that it knows, even those that follow the name of a subcommand. */
function passOptionsOn(parent: Command, child: Command): void {
  const typed = parent.options.filter((option) => parent.getOptionValueSource(option.attributeName()) === "cli");
  for (const option of typed) {
    const name = option.attributeName();
    if (!child.options.some(({ long }) => long === option.long))
      throw new SystoleError("usage", `"systole migrate ${child.name()}" has no option ${option.long}.`);
    child.setOptionValueWithSource(name, parent.getOptionValue(name), "cli");
  }
}

export function migrateCommand(io: CliIo): Command {
  const forward = verb("migrate", "take over a running Pacemaker cluster, or resume the migration", [
    "systole migrate",
    "systole migrate --unfenced --stateless vip,web",
  ]);
  const back = verb("back", "return to Pacemaker while the services run, also from an unfinished migration", [
    "systole migrate back",
  ]);

  handoverOptions(back).action(async (flags: MigrateFlags) => (await import("./handlers.ts")).runBack(io, flags));
  return handoverOptions(choiceOptions(forward))
    .addCommand(checkVerb(io))
    .addCommand(back)
    .hook("preSubcommand", passOptionsOn)
    .action(async (flags: MigrateFlags) => (await import("./handlers.ts")).runMigrate(io, flags));
}
