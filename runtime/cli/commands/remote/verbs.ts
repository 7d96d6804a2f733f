// Defines the `systole remote` commands that add, list and remove remote nodes.

import type { Command } from "commander";
import { DEFAULT_DIRECTORY } from "../../../os/paths.ts";
import type { CliIo } from "../../io.ts";
import { changeVerb, nodeVerb, verb } from "../../options.ts";
import { collect } from "../../pairs.ts";
import type { ChangeOptions, SessionOptions } from "../../session.ts";
import type { AddFlags, InviteFlags, JoinFlags } from "./administration.ts";

function inviteVerb(name: string, description: string, examples: readonly string[]): Command {
  return nodeVerb(name, description, examples)
    .argument("<node>", "its name")
    .option("--for <duration>", "how long the token is valid", "1h");
}

function stopVerb(name: string, description: string): Command {
  return changeVerb(name, description, [`systole remote ${name} r1`])
    .argument("<node>", "its name")
    .option("--yes", "do not ask before services stop or move");
}

export function remoteVerbs(io: CliIo): Command[] {
  const handlers = () => import("./administration.ts");
  return [
    nodeVerb("list", "show the remote and guest nodes, with their addresses and keys", ["systole remote list"]).action(
      async (options: SessionOptions) => (await handlers()).runList(io, options),
    ),
    inviteVerb("add", "create a remote node, and print the command for its machine", [
      "systole remote add r1 --address 192.0.2.21",
    ])
      .option(
        "--address <address>",
        "the machine's IP address or host name, optionally with :PORT; by default its name",
      )
      .option("--reconnect-interval <duration>", "after a lost connection, wait this long before each new attempt")
      .action(async (node: string, options: AddFlags) => (await handlers()).runAdd(io, options, node)),
    inviteVerb("invite", "print the command with which a remote or guest node gets its key, or a new one", [
      "systole remote invite r1",
    ]).action(async (node: string, options: InviteFlags) => (await handlers()).runInvite(io, options, node)),
    verb("join", "make this machine a remote node: it gets a key and a configuration, and starts its daemon", [
      "systole remote join TOKEN",
    ])
      .argument("[token]", `the token from "systole remote add" or "systole remote invite"; "-" reads it from stdin`)
      .option("--token-file <file>", "read the token from this file, so that it does not appear in the process list")
      .option("--dir <directory>", "where to write the files", DEFAULT_DIRECTORY)
      .option("--set <key=value>", "a key of the new configuration file, such as listen.address=192.0.2.21", collect)
      .option("--no-start", "only write the files; repeat the command when the daemon runs")
      .action(async (token: string | undefined, options: JoinFlags) => (await handlers()).runJoin(io, options, token)),
    stopVerb("revoke", "move the services off a remote node, disconnect it, and erase its key").action(
      async (node: string, options: ChangeOptions) => (await handlers()).runRevoke(io, options, node),
    ),
    stopVerb("remove", "like revoke, and delete the node from the cluster").action(
      async (node: string, options: ChangeOptions) => (await handlers()).runRemove(io, options, node),
    ),
  ];
}
