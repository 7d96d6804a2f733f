// `systole agent …`: runs a resource agent or a fence device without a cluster, for its author.

import { Option } from "commander";
import type { RunFlags } from "../../../authoring/agent/run.ts";
import { AGENT_VERBS, DEVICE_VERBS } from "../../../authoring/agent/verbs.ts";
import { CommandExit } from "../../failure.ts";
import { commandGroup, verb } from "../../options.ts";

export const agentCommand = commandGroup("agent", "run a resource agent or fence device without a cluster", [
  verb(
    "run",
    "run one operation of an agent or a fence device as the cluster would, and show everything that it does",
    [
      "systole agent run start ./my-agent --params port=6379",
      "systole agent run monitor ./my-agent",
      "systole agent run monitor ./my-agent --inspect",
      "systole agent run notify ./my-agent --event pre-promote --on n2",
      "systole agent run action ./my-agent --name reinit",
      "systole agent run power ./my-switch --target 3 --params address=pdu1",
    ],
  )
    .choice("<verb>", "the operation", [...new Set([...AGENT_VERBS, ...DEVICE_VERBS])])
    .argument("<agent>", "a file or directory, or the name of a bundled agent or fence device")
    .option(
      "--params <name=value...>",
      "its parameters; a running service keeps those of its last start or reload, and a monitor with others fails",
    )
    .option("--resource <id>", "the resource id; by default the name of the agent")
    .option("--node <name>", "the simulated node; each has its own state", "n1")
    .option("--timeout <duration>", "the timeout; by default the one that the agent recommends, or 20s")
    .option("--state <folder>", "the state directory; the first line of output names the default")
    .addOption(
      new Option("--event <event>", "for notify: the event").choices(
        ["pre", "post"].flatMap((type) =>
          ["start", "stop", "promote", "demote"].map((operation) => `${type}-${operation}`),
        ),
      ),
    )
    .option(
      "--on <node>",
      "for notify: the node where it happens, by default that of --node; for veto: the node that would be promoted",
    )
    .option("--name <action>", "for action: its name")
    .option("--target <name>", "for power, on, off and identity: the device's name for the machine or outlet")
    .option("--yes", "for off: do not ask before the power is cut")
    .option("--full-trust", "run an agent that asks for full trust outside the sandbox, with your rights")
    .option("--inspect", "wait for a debugger (Chrome, VS Code) and disable the timeouts")
    .epilogue(
      "\nThe exit code is that of OCF: 0 done or running, 1 failed, 2 to 6 refused, 7 stopped, 8 promoted, 9 failed while promoted.\nFor preflight: 0 ready, 1 not ready, 3 unknown.\nFor paths: 0 complete, 1 incomplete, 3 not declared.\nFor a fence device: 0 done or on, 1 failed or unknown, 2 off (power only), 3 it has no such function.",
    )
    .action(async (io, options: RunFlags, operation, agent) => {
      const { runAgentCommand } = await import("./handlers.ts");
      throw new CommandExit(await runAgentCommand(io, options, operation, agent));
    }),
]);
