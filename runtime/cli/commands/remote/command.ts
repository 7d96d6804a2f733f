// Defines the `systole remote` commands.

import { DEFAULT_DIRECTORY, DEFAULT_REMOTE_CONFIG } from "../../../os/paths.ts";
import { changeVerb, commandGroup, nodeVerb, readVerb, verb, withIfMissing } from "../../options.ts";
import { collect } from "../../pairs.ts";

const administration = () => import("./administration.ts");

function inviteVerb(name: string, description: string, examples: readonly string[]) {
  return nodeVerb(name, description, examples)
    .argument("<node>", "its name")
    .option("--for <duration>", "how long the token is valid", "1h");
}

function stopVerb(name: string, description: string) {
  return changeVerb(name, description, [`systole remote ${name} r1`])
    .argument("<node>", "its name")
    .option("--yes", "do not ask before services stop or move");
}

export const remoteCommand = commandGroup("remote", "manage remote nodes, which run services but do not vote", [
  readVerb("list", "show the remote and guest nodes, with their addresses and keys", ["systole remote list"]).runs(
    administration,
    "runList",
  ),
  inviteVerb("add", "create a remote node, and print the command for its machine", [
    "systole remote add r1 --address 192.0.2.21",
  ])
    .option("--address <address>", "the machine's IP address or host name, optionally with :PORT; by default its name")
    .option("--reconnect-interval <duration>", "after a lost connection, wait this long before each new attempt")
    .configure(withIfMissing)
    .runs(administration, "runAdd"),
  inviteVerb("invite", "print the command with which a remote or guest node gets its key, or a new one", [
    "systole remote invite r1",
  ]).runs(administration, "runInvite"),
  verb("join", "make this machine a remote node: it gets a key and a configuration, and starts its daemon", [
    "systole remote join TOKEN",
  ])
    .argument("[token]", `the token from "systole remote add" or "systole remote invite"; "-" reads it from stdin`)
    .option("--token-file <file>", "read the token from this file, so that it does not appear in the process list")
    .option("--dir <directory>", "where to write the files", DEFAULT_DIRECTORY)
    .option("--set <key=value>", "a key of the new configuration file, such as listen.address=192.0.2.21", collect)
    .option("--no-start", "only write the files; repeat the command when the daemon runs")
    .configure(withIfMissing)
    .runs(administration, "runJoin"),
  stopVerb("revoke", "move the services off a remote node, disconnect it, and erase its key").runs(
    administration,
    "runRevoke",
  ),
  stopVerb("remove", "like revoke, and delete the node from the cluster").runs(administration, "runRemove"),
  verb("run", "run the daemon of a remote node in the foreground", [`systole remote run ${DEFAULT_REMOTE_CONFIG}`])
    .argument("[config]", "its configuration, a JSON file", DEFAULT_REMOTE_CONFIG)
    .action(async (io, _flags, file) => {
      (await import("../../../os/processes/own-memory.ts")).saveMemory();
      const { loadRemoteConfig } = await import("../../../node/config/remote-config.ts");
      const { runRemote } = await import("../../../remote/run.ts");
      io.exit(await runRemote(loadRemoteConfig(file)));
    }),
]);
