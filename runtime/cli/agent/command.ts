// `systole agent …`: runs a resource agent without a cluster, for its author.

import { Argument, type Command, Option } from "commander";
import { CommandExit } from "../failure.ts";
import type { CliIo } from "../io.ts";
import { commandGroup, verb } from "../options.ts";
import type { RunFlags } from "./run.ts";

/** `validate` only checks the parameters. */
const VERBS = [
  "monitor",
  "start",
  "stop",
  "promote",
  "demote",
  "notify",
  "reload",
  "veto",
  "action",
  "preflight",
  "validate",
] as const;

export function agentCommand(io: CliIo): Command {
  return commandGroup("agent", "try a resource agent on this machine, without a cluster", [
    verb("run", "run one operation of an agent as the cluster would, and show everything that the agent does", [
      "systole agent run start ./my-agent --params port=6379",
      "systole agent run monitor ./my-agent",
      "systole agent run monitor ./my-agent --inspect",
      "systole agent run notify ./my-agent --event pre-promote --on n2",
      "systole agent run action ./my-agent --name reinit",
    ])
      .addArgument(new Argument("<verb>", "the operation").choices(VERBS))
      .argument("<agent>", "a file or directory, or the name of a bundled agent")
      .option(
        "--params <name=value...>",
        "its parameters; a running service is monitored and stopped with those of its start",
      )
      .option("--resource <id>", "the resource id; by default the name of the agent")
      .option("--node <name>", "the simulated node; each has its own state", "n1")
      .option("--timeout <duration>", "the timeout; by default the agent's advice, or 20s")
      .option("--state <folder>", "the state directory; the first line of output names the default")
      .addOption(
        new Option("--event <event>", "for notify: the event").choices(
          ["pre", "post"].flatMap((type) => ["start", "stop", "promote", "demote"].map((one) => `${type}-${one}`)),
        ),
      )
      .option(
        "--on <node>",
        "for notify: the node where it happens, by default that of --node; for veto: the node that would be promoted",
      )
      .option("--name <action>", "for action: its name")
      .option("--full-trust", "run an agent that asks for full trust outside the sandbox, with your rights")
      .option("--inspect", "wait for a debugger (Chrome, VS Code) and disable the timeouts")
      .addHelpText(
        "after",
        "\nThe exit code is that of OCF: 0 done or running, 1 failed, 2 to 6 refused, 7 stopped, 8 promoted, 9 failed while promoted.\nFor preflight: 0 ready, 1 not ready, 3 unknown.",
      )
      .action(async (operation: string, agent: string, options: RunFlags) => {
        const { runAgent } = await import("./run.ts");
        throw new CommandExit(await runAgent(io, options, operation, agent));
      }),
  ]);
}
