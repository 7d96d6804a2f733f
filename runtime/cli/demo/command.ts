// `systole demo`: a local three-node cluster to watch and to break.

import { Command, InvalidArgumentError, Option } from "commander";
import { given } from "../../kernel/objects.ts";
import { processOutput } from "../../os/terminal.ts";
import { CommandExit } from "../failure.ts";

const MIN_DETECTION_MS = 100;
const MAX_DETECTION_MS = 60_000;

function detection(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= MIN_DETECTION_MS && value <= MAX_DETECTION_MS) return value;
  throw new InvalidArgumentError(`It takes whole milliseconds from ${MIN_DETECTION_MS} to ${MAX_DETECTION_MS}.`);
}

/** A closed terminal or a broken pipe must not prevent the cleanup. */
function ignoreStreamErrors(): void {
  for (const stream of [process.stdin, process.stdout, process.stderr]) {
    // Replaces the usual handler, which exits at once. The demo must stop its three nodes first.
    stream.removeAllListeners("error");
    stream.on("error", () => {});
  }
}

export function demoCommand(): Command {
  return new Command("demo")
    .description("run a three-node demo cluster on this machine")
    .option(
      "--once",
      "no interaction: start, kill the node that runs web, wait for the failover, bring it back, stop; last line is JSON",
    )
    .addOption(
      new Option("--kill <how>", "with --once: the fault to inject; coordinator kills the node that is coordinator too")
        .choices(["kill", "stop", "coordinator"])
        .default("kill"),
    )
    .option("--detection-timeout <ms>", "the failure detection timeout (default 1000)", detection)
    .option("--json", "with --once: print the JSON line only")
    .addHelpText(
      "after",
      "\nExample:\n  npm start -- --once --kill stop\n\nExit status: 0 if everything happened, 1 if anything did not.",
    )
    .action(
      async (flags: { once?: true; kill: "kill" | "stop" | "coordinator"; detectionTimeout?: number; json?: true }) => {
        ignoreStreamErrors();
        const options = given({ detectionTimeoutMs: flags.detectionTimeout });
        if (!flags.once) {
          const { runLive } = await import("./live.ts");
          throw new CommandExit(await runLive(options));
        }

        const { runOnce } = await import("./once.ts");
        const write = flags.json ? () => {} : (line: string) => processOutput.out(`${line}\n`);
        const result = await runOnce(flags.kill, options, write);
        processOutput.out(`${JSON.stringify(result)}\n`);
        if (!result.ok) throw new CommandExit(1);
      },
    );
}
