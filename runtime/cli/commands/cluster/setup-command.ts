// Defines `systole cluster init`, `join` and `invite`.

import type { Command } from "commander";
import { DEFAULT_DIRECTORY } from "../../../os/paths.ts";
import type { CliIo } from "../../io.ts";
import { nodeVerb, verb } from "../../options.ts";
import { collect } from "../../pairs.ts";
import type { SessionOptions } from "../../session.ts";
import type { InitFlags, JoinFlags } from "./setup.ts";

const DEFAULT_TOKEN_LIFETIME = "1h";

function machineOptions(command: Command): Command {
  return command
    .option("--node <name>", "the name of this machine in the cluster; by default its host name")
    .option("--address <address>", "an address of this machine, one for each network between the nodes", collect)
    .option("--dir <directory>", "where to write the files", DEFAULT_DIRECTORY)
    .option("--set <key=value>", "a key of the node's configuration file, such as persistTimeoutMs=10000", collect)
    .option("--no-start", "only write the files");
}

export function setupVerbs(io: CliIo): readonly Command[] {
  const handlers = () => import("./setup.ts");
  return [
    machineOptions(
      verb("init", "create a new cluster on this machine, and print the command to join it", [
        "systole cluster init shop",
        "systole cluster init shop --address 192.0.2.1 --address 198.51.100.1",
        "systole cluster init shop --two-node --detection-timeout 3s",
      ])
        .argument("<cluster>", "a name for the cluster")
        .option("--two-node", "two-node mode: a node keeps quorum after it has fenced the other")
        .option("--arbiter <url>", "the URL of the arbiter that breaks a tie; instead of --two-node")
        .option("--unfenced", "fail over without fencing, as keepalived does; only for stateless services")
        .option("--arbiter-token-file <file>", "the file with the arbiter's token")
        .option("--arbiter-fingerprint <sha256>", "the fingerprint of the arbiter's certificate")
        .option(
          "--detection-timeout <duration>",
          "the time without a heartbeat after which a node counts as failed; 1s by default",
        ),
    ).action(async (cluster: string, options: InitFlags) => (await handlers()).runInit(io, options, cluster)),
    machineOptions(
      verb("join", "add this machine to a cluster: it gets the key and the configuration, and starts", [
        "systole cluster join TOKEN",
        "systole cluster join --token-file token.txt",
      ])
        .argument(
          "[token]",
          `the token from "systole cluster init" or "systole cluster invite"; "-" reads it from stdin`,
        )
        .option("--token-file <file>", "read the token from this file, so that it does not appear in the process list"),
    ).action(async (token: string | undefined, options: JoinFlags) => (await handlers()).runJoin(io, options, token)),
    nodeVerb("invite", "create a token with which more machines can join", ["systole cluster invite --for 10min"])
      .option("--for <duration>", "how long the token is valid", DEFAULT_TOKEN_LIFETIME)
      .action(async (options: SessionOptions & { for: string }) => (await handlers()).runInvite(io, options)),
  ];
}
