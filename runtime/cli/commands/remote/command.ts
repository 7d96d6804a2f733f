// Defines the `systole remote` commands.

import type { Command } from "commander";
import { DEFAULT_REMOTE_CONFIG } from "../../../os/paths.ts";
import type { CliIo } from "../../io.ts";
import { commandGroup, verb } from "../../options.ts";
import { remoteVerbs } from "./verbs.ts";

function runVerb(io: CliIo): Command {
  return verb("run", "run the daemon of a remote node in the foreground", [
    `systole remote run ${DEFAULT_REMOTE_CONFIG}`,
  ])
    .argument("[config]", "its configuration, a JSON file", DEFAULT_REMOTE_CONFIG)
    .action(async (file: string) => {
      (await import("../../../os/processes/own-memory.ts")).saveMemory();
      const { loadRemoteConfig } = await import("../../../node/config/remote-config.ts");
      const { runRemote } = await import("../../../remote/run.ts");
      io.exit(await runRemote(loadRemoteConfig(file)));
    });
}

export function remoteCommand(io: CliIo): Command {
  return commandGroup("remote", "manage remote nodes, which run services but do not vote", [
    ...remoteVerbs(io),
    runVerb(io),
  ]);
}
