// cibadmin: queries and changes the CIB as XML.

import { withAttributes } from "../../kernel/cib/element.ts";
import { emptyCib, SCHEMA, withToolFeatureSet } from "../../kernel/cib/version.ts";
import { parseSimplePath } from "../../model/xpath/parse.ts";
import { callFailed } from "../cib/failures.ts";
import { INPUT_OPTIONS, inputSource, readXml } from "../cib/input.ts";
import { withFrontEndDeviceTypes, withoutRecords } from "../cib/presentation.ts";
import { findSection, formatMatches, scopePath, xpathSelector } from "../cib/selection.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";
import { defineTool, PACEMAKER_VERSION, type ParsedOptions, type Placement } from "../tool.ts";

const OPTIONS = {
  query: { aliases: "Q", help: "Print the CIB, or a part of it" },
  create: { aliases: "C", help: "Add the input to the scope; fails if it exists" },
  modify: { aliases: "M", help: "Merge the input into the element with the same name and id" },
  replace: { aliases: "R", help: "Replace the element with the same name and id by the input" },
  delete: { aliases: "D", help: "Delete the first element that matches --xpath, or the input's name and attributes" },
  "delete-all": { aliases: "d", help: "Delete all elements that match --xpath (needs --force)" },
  patch: { aliases: "P", help: "Apply a patch set from crm_diff" },
  erase: { aliases: "E", help: "Empty the configuration (needs --force)" },
  upgrade: { aliases: "u", help: `Convert the configuration to ${SCHEMA} (needs --force)` },
  bump: { aliases: "B", help: "Raise the epoch by one" },
  empty: { aliases: "a", help: "Print an empty CIB; an argument names its schema" },
  features: { aliases: "!", help: "Print the emulated version and its features" },
  ...INPUT_OPTIONS,
  scope: { aliases: "o obj_type", value: "SECTION", help: "Work on this section, such as resources" },
  xpath: { aliases: "A", value: "EXPRESSION", help: "Work on what this XPath 1.0 expression selects" },
  "node-path": { aliases: "e", help: "Print the paths of the matches" },
  "no-children": { aliases: "n", help: "Print the matches without their children" },
  "allow-create": { aliases: "c", help: "Let --modify create a missing element" },
  force: { aliases: "f", help: "Confirm a dangerous command, and override the checks of agents and of outdated input" },
  timeout: { aliases: "t", value: "SECONDS", help: "Fail if a change takes longer" },
  "sync-call": { aliases: "s", help: "Wait for the result, as every call does" },
  local: { aliases: "l", help: "Query this node's copy, as every query does. A change always applies to all nodes" },
} as const;

type Given = ParsedOptions<typeof OPTIONS>;

const CHANGES = ["create", "modify", "replace", "delete", "delete-all", "patch", "erase", "upgrade", "bump"] as const;
const DANGEROUS: readonly string[] = ["delete-all", "erase", "upgrade"];
/** The sections whose size does not depend on the number of resources. */
const SMALL_SCOPES: readonly unknown[] = ["crm_config", "nodes"];

const commandOf = (options: Given) => options.last("query", "empty", "features", ...CHANGES);

export const tool = defineTool({
  summary: "Queries and changes the CIB as XML. Changes appear in `systole cib history`, and can be undone.",
  options: OPTIONS,
  unsupported: {
    "--user -U --show-access -S": 'Run the command as that user. "systole acl list" shows the roles.',
    "--node -N --host -h": "All nodes have the same CIB. Run the command on the node that you mean.",
    "--md5-sum -5 --md5-sum-versioned -6": "Systole keeps no signature files. To compare two CIBs, use crm_diff.",
    "--no-bcast -b": "A change always applies to all nodes.",
  },
  positional: true,
  placement,
  run,
});

function placement(options: Given): Placement {
  const command = commandOf(options);
  const xpath = options.get("xpath");
  if (command === "empty" || command === "features") return "node";
  if (command !== "query") return "process";
  if (xpath === undefined) return SMALL_SCOPES.includes(options.get("scope")) ? "node" : "node-if-small";
  return parseSimplePath(xpath) === undefined ? "process" : "node-if-small";
}

async function run(options: Given, context: ToolContext): Promise<void> {
  const command = commandOf(options);
  const [argument] = options.positional;
  if (command === undefined) throw new ToolError("usage", "Give a command, such as --query. --help lists them.");
  if (options.positional.length > (command === "empty" ? 1 : 0))
    throw new ToolError("usage", `Unexpected argument "${options.positional.at(-1)}".`);
  if (command === "features") context.print(`Pacemaker ${PACEMAKER_VERSION} (Build: systole): systole\n`);
  else if (command === "empty") {
    // Scripts edit the first line with sed, so admin_epoch comes last, as in Pacemaker.
    const empty = withAttributes(withToolFeatureSet(emptyCib()), { admin_epoch: undefined });
    const attributes = { "validate-with": argument ?? SCHEMA, epoch: "1", admin_epoch: "0" };
    context.print(indentedXml(withAttributes(empty, attributes)));
  } else if (command === "query") context.print(await query(options, context));
  else await withTimeout(options.get("timeout"), () => change(command, options, context));
}

async function query(options: Given, context: ToolContext): Promise<string> {
  const xpath = options.get("xpath");
  const scope = xpath === undefined ? scopePath(options.get("scope")) : [];
  let cib = await context.cib.read();
  // Hide the cluster's records from operators, but not from agents. A plugin that was exported as an OCF agent reads
  // its shared record this way, and would conclude that a hidden record was never written.
  if (context.cib.isLive && context.resource === undefined) {
    cib = withoutRecords(cib);
    if (!SMALL_SCOPES.includes(scope.at(-1))) cib = withFrontEndDeviceTypes(cib);
  }
  const matches = xpath === undefined ? [findSection(cib, scope)] : (await xpathSelector(xpath))(cib);
  const found = matches.filter((position) => position !== undefined);
  if (found.length === 0) throw callFailed("noSuchObject");
  return formatMatches(cib, found, { asPaths: options.has("node-path"), withoutChildren: options.has("no-children") });
}

async function change(command: (typeof CHANGES)[number], options: Given, context: ToolContext): Promise<void> {
  const force = options.has("force");
  if (DANGEROUS.includes(command) && !force)
    throw new ToolError(
      "unsafe",
      `--${command} is considered dangerous, so the --force flag is required. Nothing was changed.`,
    );

  const xpath = options.get("xpath");
  const source = inputSource(options);
  const target =
    xpath === undefined
      ? { scope: scopePath(options.get("scope")), select: undefined }
      : { scope: [], select: await xpathSelector(xpath) };

  const { carryOut, requestOf } = await import("../cib/commands.ts");
  const request = await requestOf(command, {
    target,
    readInput: async () => {
      if (source === undefined) throw callFailed("software", "Give the XML with --xml-text, --xml-file or --xml-pipe.");
      return readXml(context.process(), source, "invalidConfiguration");
    },
    isPiped: source !== undefined && "file" in source && source.file === "-",
    allowCreate: options.has("allow-create"),
    force,
  });
  await carryOut(context, "cibadmin", request);
}

async function withTimeout(seconds: string | undefined, work: () => Promise<void>): Promise<void> {
  if (seconds !== undefined && !/^\d{1,6}$/.test(seconds))
    throw new ToolError("usage", `--timeout is "${seconds}". Give a number of seconds.`);
  if (Number(seconds ?? 0) === 0) return work();
  let timer: NodeJS.Timeout | undefined;
  const text = `No answer within ${seconds} s. The change may still be made: see "systole cib history".`;
  const expiry = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new ToolError("timeout", text)), Number(seconds) * 1000);
  });
  await Promise.race([work(), expiry]).finally(() => clearTimeout(timer));
}
