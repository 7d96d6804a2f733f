// Defines `systole node`, `backup`, `restore` and `key`.

import type { Command } from "commander";
import type { CliIo } from "../io.ts";
import { commandGroup, nodeVerb, verb } from "../options.ts";
import type { SessionOptions } from "../session.ts";
import type { RestoreFlags } from "./backup/handlers.ts";

export function nodeCommand(io: CliIo): Command {
  return verb("node", "run a node in the foreground", [
    "systole node /etc/systole/node1.json",
    "systole node /etc/systole/node1.json --check",
  ])
    .argument("<config>", "its configuration, a JSON file")
    .option("--check", "only check the configuration, the key, the transport and the plugins")
    .option("--audit <file>", "append every use of a permission by a plugin to this file, one JSON line each")
    .action(async (config: string, options: { check?: true; json?: true; audit?: string }) => {
      if (options.check) {
        const { checkConfig } = await import("./node/check.ts");
        await checkConfig(io, options, config);
        return;
      }
      (await import("../../os/processes/own-memory.ts")).saveMemory();
      const { runNode } = await import("../../run-node.ts");
      io.exit(await runNode(config, options.audit));
    });
}

export function backupCommands(io: CliIo): Command[] {
  const handlers = () => import("./backup/handlers.ts");
  return [
    nodeVerb("backup", "back up the configuration and its history to a file", ["systole backup cluster.backup"])
      .argument("<file>", "where to write it; it has secrets, so only its owner may read it")
      .option("--overwrite", "replace an existing file")
      .action(async (file: string, options: SessionOptions & { overwrite?: true }) =>
        (await handlers()).runBackup(io, options, file),
      ),
    verb("restore", "restore a backup to a stopped node, for a new cluster", [
      "systole restore cluster.backup /etc/systole/node1.json",
    ])
      .argument("<file>", "a file from systole backup")
      .argument("<config>", "the node's configuration, as for systole node")
      .option("--overwrite", "restore even if the node has data; the old data is moved aside")
      .option("--other-cluster", "restore even if the backup is from a cluster with another name")
      .action(async (file: string, config: string, options: RestoreFlags) =>
        (await handlers()).runRestore(io, options, file, config),
      ),
  ];
}

export function keyCommand(io: CliIo): Command {
  return commandGroup("key", "create and rotate the key that encrypts cluster traffic", [
    verb("new", "create a new key in a file that only its owner may read; copy it to every node", [
      "systole key new /etc/systole/cluster.key",
    ])
      .argument("<file>", "where to write it; must not exist yet")
      .action(async (file: string, options: { json?: true }) => {
        const { createKeyFile } = await import("../../node/config/key.ts");
        const { fingerprint } = createKeyFile(file);
        if (options.json) io.out(`${JSON.stringify({ ok: true, file, fingerprint })}\n`);
        else
          io.out(
            `${file} has a new key, fingerprint ${fingerprint}. Copy it to every node of the cluster, readable by its owner only.\n`,
          );
      }),
    nodeVerb("change", "rotate the key on all nodes of the running cluster, without downtime", [
      "systole key change",
      "systole key change --fingerprint 1f0c0ffee123",
    ])
      .option(
        "--fingerprint <digits>",
        "use the new key that each node has in a file beside the present one, KEYFILE.next",
      )
      .action(async (options: SessionOptions & { fingerprint?: string }) =>
        (await import("./member/handlers.ts")).changeKey(io, options),
      ),
  ]);
}
