// Defines `systole migrate`, which hands the services of a Pacemaker cluster over to Systole, and `migrate back`.

import { type Command, Option } from "commander";
import { SystoleError } from "../../../os/errors.ts";
import { verb } from "../../options.ts";
import { choiceOptions } from "./choice-options.ts";

const handlers = () => import("./handlers.ts");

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

/**
 * Refuses options of `migrate` that its subcommand lacks. Commander gives the parent every option that the parent
 * knows, even after the name of a subcommand, so such an option would be ignored silently.
 */
function refuseParentOptions(parent: Command, child: Command): void {
  const typed = parent.options.filter((option) => parent.getOptionValueSource(option.attributeName()) === "cli");
  for (const option of typed) {
    if (!child.options.some(({ long }) => long === option.long))
      throw new SystoleError("usage", `"systole migrate ${child.name()}" has no option ${option.long}.`);
  }
}

export const migrateCommand = verb("migrate", "take over a running Pacemaker cluster, or resume the migration", [
  "systole migrate",
  "systole migrate --unfenced --stateless vip,web",
])
  .configure(choiceOptions)
  .configure(handoverOptions)
  .subcommands([
    verb("check", "list what would differ if Systole took over this Pacemaker cluster; changes nothing", [
      "systole migrate check",
      "systole migrate check --unfenced --stateless vip,web",
    ])
      .harmless()
      .configure(choiceOptions)
      .runs(() => import("./check.ts"), "runCheck"),
    verb("back", "return to Pacemaker while the services run, also from an unfinished migration", [
      "systole migrate back",
    ])
      .configure(handoverOptions)
      .runs(handlers, "runBack"),
  ])
  .configure((command) => command.hook("preSubcommand", refuseParentOptions))
  .runs(handlers, "runMigrate");
