// Defines `systole node`, `backup`, `restore` and `key`.

import { commandGroup, nodeVerb, readVerb, verb, withIfMissing } from "../options.ts";

const handlers = () => import("./backup/handlers.ts");

export const nodeCommand = verb("node", "run a node in the foreground", [
  "systole node /etc/systole/node1.json",
  "systole node /etc/systole/node1.json --check",
])
  .argument("<config>", "its configuration, a JSON file")
  .option("--check", "only check the configuration, the key, the transport and the plugins")
  .option("--audit <file>", "append every use of a permission by a plugin to this file, one JSON line each")
  .action(async (io, options: { check?: true; json?: true; audit?: string }, config) => {
    if (options.check) {
      const { checkConfig } = await import("./node/check.ts");
      await checkConfig(io, options, config);
      return;
    }
    (await import("../../os/processes/own-memory.ts")).saveMemory();
    const { runNode } = await import("../../run-node.ts");
    io.exit(await runNode(config, options.audit));
  });

export const backupCommands = [
  readVerb("backup", "back up the configuration, nodes and plugins to a file", [
    "systole backup cluster.backup",
    "systole backup cluster.backup --with-keys",
  ])
    .argument("<file>", "where to write it; it has secrets, so only its owner may read it")
    .option("--overwrite", "replace an existing file")
    .option("--with-keys", "include the keys and secrets, encrypted with a passphrase; needs root")
    .option(
      "--passphrase-file <file>",
      "read the passphrase from this file, or - for standard input; implies --with-keys",
    )
    .runs(handlers, "runBackup"),
  verb("restore", "prepare a stopped node or a blank machine from a backup", [
    "systole restore cluster.backup /etc/systole/node1.json",
    "systole restore cluster.backup /etc/systole/node.json --node n2",
  ])
    .argument("<file>", "a file from systole backup")
    .argument("<config>", "the node's configuration, as for systole node")
    .option("--node <name>", "the node that this machine is; writes its configuration if that is missing")
    .option("--passphrase-file <file>", "read the passphrase from this file, or - for standard input")
    .option("--without-keys", "leave out the encrypted keys and secrets, and need no passphrase")
    .option("--overwrite", "restore even if the node has data; the old data is moved aside")
    .option("--other-cluster", "restore even if the backup is from a cluster with another name")
    .runs(handlers, "runRestore"),
];

export const keyCommand = commandGroup("key", "create and rotate the key that encrypts cluster traffic", [
  verb("new", "create a new key in a file that only its owner may read; copy it to every node", [
    "systole key new /etc/systole/cluster.key",
  ])
    .harmless()
    .argument("<file>", "where to write it; must not exist yet")
    .configure(withIfMissing)
    .runs(() => import("./member/handlers.ts"), "createKey"),
  nodeVerb("change", "rotate the key on all nodes of the running cluster, without downtime", [
    "systole key change",
    "systole key change --fingerprint 1f0c0ffee123",
  ])
    .option(
      "--fingerprint <digits>",
      "use the new key that each node has in a file beside the present one, KEYFILE.next",
    )
    .runs(() => import("./member/handlers.ts"), "changeKey"),
]);
