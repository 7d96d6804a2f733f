// crm_shadow: manages shadow CIBs. While CIB_shadow names one, the tools work on that file instead of the cluster.

import { existsSync, mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { formatXml } from "../../formats/xml.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { type Element, element, withAttributes } from "../../kernel/cib/element.ts";
import { configurationOf } from "../../kernel/cib/rebase.ts";
import { emptyCib, formatPath, SCHEMA, withToolFeatureSet } from "../../kernel/cib/version.ts";
import type { CibChange } from "../../kernel/messages.ts";
import { errorText } from "../../os/errors.ts";
import { carryOut } from "../cib/commands.ts";
import { shadowPath } from "../cib/environment.ts";
import { inputInScope, replace } from "../cib/operations.ts";
import { withFrontEndDeviceTypes, withoutRecords } from "../cib/presentation.ts";
import { fileStore } from "../cib-store.ts";
import type { ProcessContext, ToolContext } from "../context.ts";
import { type Exit, ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";
import { processContext } from "../process-context.ts";
import { defineTool, type ParsedOptions } from "../tool.ts";

const OPTIONS = {
  which: { aliases: "w", help: "Print the name of the active shadow CIB" },
  file: { aliases: "F", help: "Print its path" },
  display: { aliases: "p", help: "Print its content" },
  diff: { aliases: "d", help: "Print how its configuration differs from the cluster's (exit code 1 if it does)" },
  create: { aliases: "c", value: "NAME", help: "Create a shadow CIB as a copy of the cluster's" },
  "create-empty": { aliases: "e", value: "NAME", help: "Create an empty one" },
  reset: { aliases: "r", value: "NAME", help: "Copy the cluster's CIB to it again" },
  switch: { aliases: "s", value: "NAME", help: "Print the command that activates it" },
  commit: { aliases: "C", value: "NAME", help: "Replace the cluster's configuration with it (needs --force)" },
  delete: { aliases: "D", value: "NAME", help: "Delete it (needs --force)" },
  force: { aliases: "f", help: "Confirm a dangerous command" },
  batch: { aliases: "b", help: "Start no shell" },
  "validate-with": { aliases: "v", value: "SCHEMA", help: "The schema for --create-empty" },
} as const;

type Given = ParsedOptions<typeof OPTIONS>;

const QUERIES = ["which", "file", "display", "diff"] as const;
const COMMANDS = ["create", "create-empty", "reset", "switch", "commit", "delete"] as const;

export const tool = defineTool({
  summary: "Manages shadow CIBs: copies on which the tools work while CIB_shadow names one.",
  options: OPTIONS,
  unsupported: {
    "--edit -E": 'Open the file that "crm_shadow --file" names.',
    "--all -a": "The cluster maintains the status section, so only the configuration is committed.",
  },
  run: async (options, context) => {
    const files = context.process();
    const env = { ...files.env, CIB_shadow: undefined };
    const cluster = processContext("crm_shadow", { ...context, env, stdin: Readable.from([]) });
    return run(options, files, cluster).finally(cluster.close);
  },
});

async function run(options: Given, files: ProcessContext, cluster: ToolContext): Promise<Exit> {
  const command = options.last(...QUERIES, ...COMMANDS);
  if (command === undefined) throw new ToolError("usage", "Give a command, such as --create NAME. --help lists them.");

  const active = files.env["CIB_shadow"] || undefined;
  const name = QUERIES.some((query) => query === command) ? active : options.get(command);
  if (name === undefined)
    throw new ToolError("noSuchObject", "No shadow CIB is active. Set CIB_shadow, or create one with --create.");
  if (name.includes("/")) throw new ToolError("usage", `"${name}" is a path. Give the name of a shadow CIB.`);
  const path = shadowPath(name, files.env);
  requireConfirmed(options, name, active, path);

  const readShadow = () => fileStore(path, files).read();
  const readCluster = async () => withFrontEndDeviceTypes(withoutRecords(await cluster.cib.read()));

  if (command === "which" || command === "file") cluster.print(`${command === "which" ? name : path}\n`);
  else if (command === "display") cluster.print(indentedXml(await readShadow()));
  else if (command === "diff") return printDifference(cluster, await readCluster(), await readShadow());
  else if (command === "commit") await commit(cluster, await readShadow());
  else if (command === "delete") onDisk(path, () => rmSync(path, { force: true }));
  else {
    if (command === "reset" || command === "switch") await readShadow();
    if (command !== "switch") {
      const empty = withAttributes(withToolFeatureSet(emptyCib()), {
        "validate-with": options.get("validate-with") ?? SCHEMA,
      });
      const cib = command === "create-empty" ? empty : await readCluster();
      onDisk(path, () => mkdirSync(dirname(path), { recursive: true, mode: 0o750 }));
      files.writeFile(path, indentedXml(cib));
    }
    if (command !== "reset") await activate(name, options.has("batch"), files, cluster);
  }

  if (command === "delete" && name === active) cluster.print("Now leave it:\n  unset CIB_shadow\n");
  return "ok";
}

function requireConfirmed(options: Given, name: string, active: string | undefined, path: string): void {
  if (options.has("force")) return;
  const command = options.last(...QUERIES, ...COMMANDS);
  const remedy = "so the --force flag is required. Nothing was changed.";
  if ((command === "create" || command === "create-empty") && existsSync(path))
    throw new ToolError("cannotCreate", `The shadow CIB ${name} exists already, ${remedy}`);
  if (command === "commit" || command === "delete")
    throw new ToolError("usage", `--${command} is considered dangerous, ${remedy}`);
  if (command === "reset" && active !== undefined && name !== active)
    throw new ToolError("usage", `${name} is not the active shadow CIB (${active}), ${remedy}`);
}

function onDisk(path: string, action: () => void): void {
  try {
    action();
  } catch (error) {
    throw new ToolError("cannotCreate", `${path}: ${errorText(error)}`);
  }
}

/**
 * Starts a shell that works on the shadow CIB, or with --batch prints how to select it. Scripts without --batch feed
 * their commands to that shell; if it were not started, the commands would change the cluster.
 */
async function activate(
  name: string,
  isBatch: boolean,
  { env }: ProcessContext,
  { print }: ToolContext,
): Promise<void> {
  if (isBatch) return print(`To work on the shadow CIB, enter:\n  CIB_shadow=${name} ; export CIB_shadow\n`);
  print("This shell works on the shadow CIB. Leave it with Ctrl-D.\n");
  const shell = env["SHELL"] || "/bin/sh";
  const { spawnSync } = await import("node:child_process");
  const { error } = spawnSync(shell, shell.endsWith("bash") ? ["--norc", "--noprofile"] : [], {
    stdio: "inherit",
    env: { ...env, CIB_shadow: name, PS1: `shadow[${name}] # ` },
  });
  if (error !== undefined) throw new ToolError("error", `${shell} cannot be started: ${errorText(error)}`);
}

/** Replaces the cluster's configuration. --commit always needs --force, so that flag overrides no check here. */
function commit(cluster: ToolContext, shadow: Element): Promise<void> {
  const scope = ["configuration"];
  const configuration = inputInScope(shadow, scope);
  return carryOut(cluster, "crm_shadow", {
    kind: "replace",
    transform: (cib) => replace(cib, configuration, { scope, select: undefined }),
    origin: { cib: shadow, isWhole: false, isPiped: false },
    force: false,
  });
}

function printDifference({ print }: ToolContext, running: Element, shadow: Element): Exit {
  const configurationOnly = (cib: Element) => element("cib", {}, [configurationOf(cib)]);
  const changes = diffElements(configurationOnly(running), configurationOnly(shadow));
  for (const change of changes) print(`${formatChange(change)}\n`);
  return changes.length === 0 ? "ok" : "error";
}

function formatChange(change: CibChange): string {
  const path = formatPath(change.path);
  if (change.operation === "delete") return `-- ${path}`;
  if (change.operation === "move") return `+~ ${path} moved to offset ${change.position}`;
  if (change.operation === "create") return `++ ${path}:  ${formatXml(change.element)}`;
  const set = Object.entries(change.set).map(([name, value]) => `@${name}=${value}`);
  return `+  ${path}:  ${[...set, ...change.unset.map((name) => `-@${name}`)].join(", ")}`;
}
