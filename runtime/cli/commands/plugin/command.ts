// Defines the `systole plugin` commands.

import { Option } from "commander";
import { PLUGIN_KINDS } from "../../../model/plugin-kinds.ts";
import type { Definition } from "../../definition.ts";
import { renderOptions } from "../../io.ts";
import {
  changeVerb,
  commandGroup,
  previewVerb,
  readVerb,
  verb,
  WAIT_HELP,
  withIdleWait,
  withIfMissing,
} from "../../options.ts";
import { collect } from "../../pairs.ts";
import type { SessionOptions } from "../../session.ts";
import type { PluginFlags } from "./install.ts";
import { permissionsCommand } from "./permissions.ts";

const install = () => import("./install.ts");
const authoring = () => import("./authoring.ts");

const PACKAGE = "a file, a directory, a tarball (.tgz), its HTTPS URL, or the name of an npm package";
const NAME = "as shown by plugin list";
const KIND = `if several plugins have the name: ${PLUGIN_KINDS.join(", ")}`;
const OLDER_NODES = "has no effect; accepted for existing scripts";
const BUNDLED = "the package is a bundle already (systole plugin bundle): use it unchanged";

const withPackage = (command: Definition) =>
  command
    .argument("<package>", PACKAGE)
    .option("--yes", "approve all permissions that it asks for")
    .option("--sha512 <digest>", "refuse it unless it has this digest, which plugin pack prints")
    .option("--signature <file>", "a detached signature (systole plugin sign); repeatable", collect)
    .option("--bundled", BUNDLED)
    .option("--allow-older-nodes", OLDER_NODES);

export const pluginCommand = commandGroup("plugin", "install, update and check plugins", [
  readVerb("list", "list the plugins of the local node", ["systole plugin list"]).action(
    async (io, options: SessionOptions) => {
      const { withClient } = await import("../../session.ts");
      const { listPlugins } = await import("../../../client/plugins/catalogue.ts");
      const { listLines } = await import("./format.ts");
      const plugins = await withClient(io, options, listPlugins);
      io.out(`${options.json ? JSON.stringify(plugins) : listLines(plugins, renderOptions(io)).join("\n")}\n`);
    },
  ),
  readVerb("describe", "show the parameters, permissions and timeouts of a plugin", [
    "systole plugin describe ip-address",
    "systole plugin describe dummy --kind fence-device",
    "systole plugin describe ./my-agent",
    "systole plugin describe ocf:heartbeat:IPaddr2",
  ])
    .argument(
      "<name>",
      "a name from plugin list or from the CIB, a file or a directory; only an added plugin needs a node",
    )
    .option("--kind <kind>", KIND)
    .option("--full-trust", "load a file or directory that asks for full trust; its code runs with your rights")
    .runs(() => import("./describe.ts"), "runDescribe"),
  withPackage(
    changeVerb("add", "add a plugin to the cluster; on further nodes: copy it there", [
      "systole plugin add ./my-agent",
      "systole plugin add my-agent-1.2.0.tgz --yes",
      "systole plugin add https://example.org/my-agent-1.2.0.tgz",
    ]),
  )
    .option("--pending", "add it without approval; it runs once an operator has approved it")
    .configure(withIfMissing)
    .configure(withIdleWait)
    .runs(install, "runAdd"),
  withPackage(
    changeVerb("update", "update a plugin; no resource is stopped for it", [
      "systole plugin update ./my-agent",
      "systole plugin update ./my-agent --canary --for 60s",
    ]),
  )
    .option("--force", "update even if the new version fails the test; a node whose stop then fails is fenced")
    .option("--canary", "first run the new version beside the present one on this node, and compare")
    .option("--for <duration>", "the duration of the canary run", "30s")
    .configure(withIdleWait)
    .runs(install, "runUpdate"),
  changeVerb("rollback", "roll back to the previous version", ["systole plugin rollback my-agent"])
    .argument("<name>", NAME)
    .option("--kind <kind>", KIND)
    .option("--force", "without testing that it accepts the parameters; a node whose stop then fails is fenced")
    .configure(withIdleWait)
    .runs(install, "runRollback"),
  changeVerb("remove", "remove a plugin from the cluster", ["systole plugin remove my-agent"])
    .argument("<name>", NAME)
    .option("--kind <kind>", KIND)
    .configure(withIdleWait)
    .runs(install, "runRemove"),
  previewVerb("rename-parameters", "replace the former names of a plugin's parameters in the configuration", [
    "systole plugin rename-parameters my-agent --plan",
    "systole plugin rename-parameters my-agent --revert",
  ])
    .argument("<name>", NAME)
    .option("--kind <kind>", KIND)
    .option("--revert", "restore the names of the previous version, for a rollback")
    .option("--wait", WAIT_HELP)
    .changes(
      () => import("../../../client/plugins/rename.ts"),
      "renameParameters",
      (flags: PluginFlags, name) => [name, flags],
    ),
  changeVerb("approve", "grant a plugin its permissions, or fewer; install a drop-in", [
    "systole plugin approve my-agent",
    "systole plugin approve my-agent --without net",
    `systole plugin approve my-agent --without "read:/etc/*"`,
    "systole plugin approve my-agent --update",
  ])
    .argument("<name>", NAME)
    .option("--kind <kind>", KIND)
    .option("--without <permission>", "all of a kind (net), or one pattern (KIND:PATTERN); repeatable", collect)
    .option("--update", "install this node's drop-in, even if the cluster has another version")
    .option("--allow-older-nodes", OLDER_NODES)
    .option("--yes", "do not ask for confirmation")
    .configure(withIdleWait)
    .runs(install, "runApprove"),
  readVerb("verify", "check content, manifest, approval and signatures of the cluster's plugins", [
    "systole plugin verify",
    "systole plugin verify my-agent",
  ])
    .argument("[name]", "only this one")
    .runs(install, "runVerify"),
  permissionsCommand,
  verb("pack", "pack a project into a small tarball, for plugin add or npm publish", [
    "systole plugin pack ./my-agent",
    "systole plugin pack ./my-agent --key release-key.pem",
  ])
    .argument("[project]", "the directory with its package.json", ".")
    .option("--out <file>", "where to write it; without it, NAME-VERSION.tgz")
    .option("--key <file>", "sign it with this Ed25519 private key; the package carries the signature")
    .addOption(
      new Option("--prepare", "only write packed/ in the project, as its prepack script does").conflicts("out"),
    )
    .runs(authoring, "runPack"),
  verb("bundle", "write the bundle of a package to a file, to inspect it or to copy it to another machine", [
    "systole plugin bundle ./my-agent my-agent.mjs",
  ])
    .argument("<package>", PACKAGE)
    .argument("<file>", "where to write it")
    .option("--no-workspace", "ignore the enclosing npm workspace, as for a drop-in")
    .runs(authoring, "writeBundle"),
  verb("sign", "sign the bundle of a package with an Ed25519 key, for plugin add --signature", [
    "systole plugin sign ./my-agent --key release-key.pem --out my-agent.sig",
  ])
    .argument("<package>", PACKAGE)
    .requiredOption("--key <file>", "the private key in PEM form")
    .option("--out <file>", "where to write the signature; without it, it is printed")
    .option("--bundled", BUNDLED)
    .runs(authoring, "signPlugin"),
]);
