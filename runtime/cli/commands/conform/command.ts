// Defines `systole conform`, the conformance check for plugins.

import { SystoleError } from "../../../os/errors.ts";
import { verb } from "../../options.ts";
import type { RealFlags } from "./real.ts";

const ONLY_WITH_REAL = ["params", "sibling", "setup", "rule", "skip"] as const;

export const conformCommand = verb("conform", "run the conformance checks on a plugin", [
  "systole conform my-agent/my-agent.ts",
  "systole conform my-agent --real --params port=7001 --sibling port=7002 --setup ./prepare.sh",
])
  .harmless()
  .argument(
    "<file>",
    "the plugin's file or directory; without --real, parameters and fake world come from the test beside it (my-agent.test.ts)",
  )
  .option("--full-trust", "check a plugin that asks for full trust; its code runs with your rights")
  .option("--real", "check a resource agent, or a bundled one by its name, against its real service in isolation")
  .option("--params <name=value...>", "for --real: the agent's parameters")
  .option("--sibling [name=value...]", "for --real: the parameters in which a second instance differs")
  .option("--setup <command>", "for --real: a shell command that prepares the service inside the isolation")
  .option("--rule <name...>", "for --real: check only these rules")
  .option("--skip <name...>", "for --real: list these rules as not checked")
  .action(async (io, options: RealFlags & { real?: true }, file) => {
    if (options.real) return await (await import("./real.ts")).conformReal(io, options, file);

    const stray = ONLY_WITH_REAL.find((flag) => options[flag] !== undefined);
    if (stray !== undefined) throw new SystoleError("usage", `--${stray} needs --real.`);
    const { conform } = await import("./handlers.ts");
    await conform(io, options, file);
  });
