// The child process of `systole conform`: loads a plugin as its bundle, runs its scenarios and sends the reports to the
// parent.
//
// Parameters and fake world come from the kit call in the test file next to the plugin. The tests themselves do not
// run.

import { realpathSync } from "node:fs";
import { register } from "node:module";
import { pathToFileURL } from "node:url";
import type { Plugin } from "../../plugin.ts";
import type { ResourceAgentSpec } from "../../resource-agent.ts";
import type { TransportSpec } from "../../transport.ts";
import { conformResourceAgent } from "../resource-agent-kit.ts";
import { conformTransport } from "../transport-kit.ts";
import { registerHooks } from "./hooks.ts";
import { defaultExportOf, testBeside } from "./plugin-file.ts";
import { collectReports, type ReportMaker } from "./register.ts";
import { type ConformanceReport, LATEST_EDITION } from "./report.ts";
import { printFindingAsJson } from "./watchdog.ts";

/** The message to the parent. `note` is printed before the reports. */
export type ConformResponse =
  | { readonly reports: readonly ConformanceReport[]; readonly note?: string }
  | { readonly problem: string };

const KITS: Readonly<Record<string, string>> = {
  "resource-agent": "testResourceAgent",
  "fence-device": "testFenceDevice",
  alert: "testAlertSink",
  arbiter: "testArbiter",
  transport: "testTransport",
};

/**
 * Resolves `systole/*` for a file outside any project. TypeScript is loaded as ES modules, because `require` would
 * bypass the hooks.
 */
const FIND_SYSTOLE = `
let home;
export const initialize = (data) => { home = data; };
export const resolve = async (asked, context, next) => {
  try {
    const found = await next(asked, context);
    return /^file:(?!.*\\/node_modules\\/).*\\.ts(\\?|$)/.test(found.url) ? { ...found, format: "module" } : found;
  }
  catch (error) {
    if (!asked.startsWith("systole/")) throw error;
    return await next(asked, { ...context, parentURL: home });
  }
};`;

function isAgent(value: unknown): value is Plugin<"resource-agent", ResourceAgentSpec> {
  return typeof value === "object" && value !== null && Reflect.get(value, "kind") === "resource-agent";
}

function isTransport(value: unknown): value is Plugin<"transport", TransportSpec> {
  return typeof value === "object" && value !== null && Reflect.get(value, "kind") === "transport";
}

/** Default nodes for a transport, with addresses as for udp. */
const DEFAULT_NODES = {
  nodes: [
    { id: "a", addresses: ["192.0.2.1:7001"] },
    { id: "b", addresses: ["192.0.2.2:7001"] },
    { id: "c", addresses: ["192.0.2.3:7001"] },
  ],
} as const;

async function reportsOf(file: string): Promise<ConformResponse> {
  const makers: ReportMaker[] = collectReports();
  const test = testBeside(file);
  const exported = test === file ? undefined : defaultExportOf(file);
  if (exported === "nothing") return { problem: `${file} does not export a plugin by default.` };

  registerHooks({ everyPlugin: true, ...(exported === "other" ? { file: realpathSync(file) } : {}) });
  const loaded: unknown = await import(pathToFileURL(test ?? file).href);

  if (test === undefined) {
    const plugin: unknown = Reflect.get(Object(loaded), "default");
    const kit = KITS[String(Reflect.get(Object(plugin), "kind"))];
    if (kit === undefined) return { problem: `${file} does not export a plugin by default.` };
    const beside = file.replace(/\.(\w+)$/, ".test.$1");
    if (isTransport(plugin)) {
      const note = `There is no test beside ${file}, so its nodes had addresses such as 192.0.2.1:7001. Write ${beside} with ${kit}(plugin, { nodes }) for others.`;
      return { reports: [await conformTransport(plugin, { ...DEFAULT_NODES, ...LATEST_EDITION })], note };
    }
    if (!isAgent(plugin))
      return { problem: `${file} needs a fake world for the test. Write ${beside} with ${kit}(plugin, { world }).` };
    makers.push((setup) => conformResourceAgent(plugin, setup));
  }

  if (makers.length === 0) {
    const remedy = `Call the kit for the plugin's kind there, with a fake world of the programs and servers that it uses`;
    return { problem: `${test} calls no kit such as ${KITS["resource-agent"]}, so nothing was checked. ${remedy}.` };
  }
  const reports: ConformanceReport[] = [];
  for (const make of makers) reports.push(await make(LATEST_EDITION));
  const note = `There is no test beside ${file}, so the plugin was tested on a machine without programs and servers.`;
  return test === undefined ? { reports, note } : { reports };
}

function problemOf(file: string, error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  // The loader's message already names the file and the remedy.
  if (error instanceof Error && String(Reflect.get(error, "code")).startsWith("plugin-")) return message;
  // The resolve hook applies only to ES modules.
  const remedy = /Cannot find module 'systole\//.test(message)
    ? ` Put a package.json with "type": "module" beside it, or make a project with "systole new".`
    : "";
  return `${file} cannot be tested: ${message.split("\n")[0]}.${remedy}`;
}

const [, , file = "", home = ""] = process.argv;
register(`data:text/javascript,${encodeURIComponent(FIND_SYSTOLE)}`, { data: home });
printFindingAsJson();
const response = await reportsOf(file).catch((error: unknown) => ({ problem: problemOf(file, error) }));
// Exits even if the plugin has left timers or sockets open.
process.send?.(response, () => process.exit(0));
