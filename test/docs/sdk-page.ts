// Generates docs/reference/sdk.md from the package's types, the examples in sdk-examples/, the tables of the bundler
// and the sandbox, and the rules of the kit.

import { readdirSync, readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { basename, dirname, join } from "node:path";
import { workingExports, workingZxExports } from "../../runtime/packaging/build/sandbox-surface.ts";
import { INJECTED_GLOBALS, UNAVAILABLE_MODULES } from "../../runtime/plugin-host/package/standard-modules.ts";
import { KEPT, WEB_GLOBALS } from "../../runtime/plugin-host/sandbox/guest/lockdown.ts";
import type { KitRule } from "../../sdk/testing/conformance/finding.ts";
import {
  AGENT_RULES,
  ARBITER_RULES,
  CALL_RULES,
  DEFINITION_RULES,
  DEVICE_RULES,
  SINK_RULES,
} from "../../sdk/testing/conformance/rules.ts";
import { TRANSPORT_RULES } from "../../sdk/testing/conformance/transport/rules.ts";
import { ROOT } from "./pages.ts";
import { CORE_NAMES } from "./sdk-core.ts";
import { type Exported, exportsOf } from "./sdk-declarations.ts";

const MODULES = [
  {
    name: "systole/sdk",
    file: "mod.d.ts",
    summary:
      "The module that a plugin imports. The [core names](#core-names) are described first. This table lists the other exports, which serve special needs.",
  },
  {
    name: "systole/sdk/testing",
    file: "testing/mod.d.ts",
    summary:
      "The [conformance kit](../plugins/conformance.md) and its fake world, which test a plugin without a real machine.",
  },
  {
    name: "systole/testing",
    file: "cluster/mod.d.ts",
    summary: "A cluster in virtual time and fake devices, for tests.",
  },
];

type Module = (typeof MODULES)[number];

/** The members of `ctx` that only docs/reference/standard-apis.md presents. */
export const OTHER_WAYS = ["run", "spawn", "fetch", "http"];

export const EXAMPLES_DIRECTORY = join(ROOT, "test/docs/sdk-examples");

/** The source of each example, by what it shows: `defineArbiter` or `ctx.fs`. */
export const EXAMPLES: ReadonlyMap<string, string> = new Map(
  readdirSync(EXAMPLES_DIRECTORY)
    .filter((file) => file.endsWith(".ts"))
    .sort()
    .map((file) => [basename(file, ".ts"), readFileSync(join(EXAMPLES_DIRECTORY, file), "utf8")]),
);

const fenced = (source: string): string => `\`\`\`ts\n${source}\`\`\``;

const listed = (names: Iterable<string>): string => [...names].map((name) => `\`${name}\``).join(", ");

const linked = (name: string): string => `[${name}](#${name.toLowerCase()})`;

const exportsOfModule = ({ file }: Module): Exported[] => exportsOf(join(ROOT, "dist/types", file));

function coreSection(): string {
  const rows = Object.entries(CORE_NAMES).map(([name, line]) => `| ${linked(name)} | ${line} |`);
  return `## Core names

Most plugins need only the core names. The templates and the guides import only these ${rows.length} names from \`systole/sdk\`.

| name | purpose |
|---|---|
${rows.join("\n")}`;
}

const ONE_WAY = `## One way

The SDK has several APIs for commands and requests, but one of each is the standard. Run a command with [\`ctx.$\`](../plugins/zx.md), make a request with the global [\`fetch\`](../plugins/zx.md#requests), and use a file with [\`ctx.fs\`](#ctxfs). Choose another way only in these cases:

| choose | if |
|---|---|
| [\`ctx.run\`](#run) | you must catch the error of a denied command (with \`$\`, a denial fails the whole call); or you must save memory (\`$\` adds about 10 MiB to the plugin's process, which is why the bundled plugins avoid it) |
| [\`ctx.spawn\`](#spawn) | a program's output is binary, or you need it as a stream without the memory of \`$\` |
| [\`ctx.fetch\`](#fetch) | the request must go through a [proxy](permissions.md#proxies), or you pass it to a helper such as [\`urlHealth\`](#urlhealth) |
| [\`ctx.http\`](#http) | the server listens on a Unix socket |`;

function modulesSection(): string {
  const names = builtinModules.filter((name) => !/^(_|node:)/.test(name)).sort();
  const modules = names.map((name) => ({ name: `node:${name}`, working: workingExports(name) }));
  const { index, core } = workingZxExports();
  const layers = [...modules, { name: "zx", working: index }, { name: "zx/core", working: core }].flatMap(
    ({ name, working }) => (working === "all" || working.length === 0 ? [] : `| \`${name}\` | ${listed(working)} |`),
  );
  const reasons = new Set(Object.values(UNAVAILABLE_MODULES));
  const unavailable = [...reasons].map((reason) => {
    const concerned = Object.keys(UNAVAILABLE_MODULES).filter((name) => UNAVAILABLE_MODULES[name] === reason);
    return `| ${listed(concerned.map((name) => `node:${name}`))} | ${reason} |`;
  });
  return `## Modules

A plugin can import these modules of Node.js without restriction, because they do not reach the machine: ${listed(modules.filter(({ working }) => working === "all").map(({ name }) => name))}.

From the following modules, only the listed exports are available, within the plugin's permissions.

| module | exports |
|---|---|
${layers.join("\n")}

Any other module of Node.js can be imported, and throws when it is used.

| module | instead |
|---|---|
${unavailable.join("\n")}`;
}

function globalsSection(): string {
  const names = new Set(["console", ...KEPT, ...WEB_GLOBALS, ...INJECTED_GLOBALS]);
  return `## Globals\n\nBesides the globals of JavaScript itself, the sandbox has these: ${listed([...names].sort())}.`;
}

function capabilitiesSection(): string {
  const examples = [...EXAMPLES].filter(([name]) => name.startsWith("ctx."));
  const opening =
    "An example for each member of [`ctx`](#context), with the `permissions` that the plugin declares for it.";
  return ["## Using ctx", opening, ...examples.map(([name, source]) => `### ${name}\n\n${fenced(source)}`)].join(
    "\n\n",
  );
}

/** Overloads of a function share one heading and one example. */
function entries(all: readonly Exported[]): string[] {
  return all.flatMap(({ name, markdown }, at) => {
    const example = all[at + 1]?.name === name ? undefined : EXAMPLES.get(name);
    const heading = all[at - 1]?.name === name ? [] : [`### ${name}`];
    return [...heading, markdown, ...(example === undefined ? [] : [fenced(example)])];
  });
}

/** The name of a file, with its directory where the name alone is ambiguous. */
function topicOf(file: string): string {
  const name = basename(file, ".d.ts");
  return name === "harness" ? `${basename(dirname(file))} setup` : name;
}

/** The core names come first, and the others by their file. */
function moduleSection(module: Module): string {
  const exports = exportsOfModule(module);
  const coreNames = module === MODULES[0] ? Object.keys(CORE_NAMES) : [];
  const core = coreNames.flatMap((name) => exports.filter((exported) => exported.name === name));

  const all = exports.filter((exported) => !core.includes(exported));
  const files = [...new Set(all.map((one) => one.file))];
  const grouped = files.map((one) => all.filter((exported) => exported.file === one));
  const index = grouped.map((group) => {
    const links = [...new Set(group.map((one) => one.name))].map(linked);
    return `| ${topicOf(group[0]?.file ?? "")} | ${links.join(", ")} |`;
  });
  const table = `| topic | exports |\n|---|---|\n${index.join("\n")}`;
  return [`## ${module.name}`, module.summary, table, ...[core, ...grouped].flatMap(entries)].join("\n\n");
}

function ruleTable(
  subject: string,
  rules: Readonly<Record<string, KitRule>>,
  without: object = DEFINITION_RULES,
): string {
  const rows = Object.entries(rules)
    .filter(([id]) => !(id in without))
    .map(([id, { law }]) => `| \`${id}\` | ${law} |`);
  return `### Rules for ${subject}\n\n| rule | what must hold |\n|---|---|\n${rows.join("\n")}`;
}

function rulesSection(): string {
  return [
    "## Conformance rules",
    "[The kit](../plugins/conformance.md) checks a plugin against the rules for the functions that it has. The name of a rule never changes.",
    ruleTable("every plugin", { ...DEFINITION_RULES, ...CALL_RULES }, {}),
    ruleTable("resource agents", AGENT_RULES),
    ruleTable("fence devices", DEVICE_RULES),
    ruleTable("alerts", SINK_RULES),
    ruleTable("arbiters", ARBITER_RULES),
    ruleTable("transports", TRANSPORT_RULES),
  ].join("\n\n");
}

export function sdkPage(): string {
  const moduleLinks = MODULES.map(({ name }) => `[${name}](#${name.replaceAll("/", "")})`);
  const opening = `# SDK reference

The SDK is the library with which plugins are written and tested. This page lists everything that it exports, and is generated from its types. To begin, read [Write a resource agent](../plugins/write-a-plugin.md) or [Write a fence driver](../plugins/write-a-fence-driver.md).

[Core names](#core-names) · [One way](#one-way) · [Using ctx](#using-ctx) · ${moduleLinks.join(" · ")} · [Modules](#modules) · [Globals](#globals) · [Conformance rules](#conformance-rules)`;
  const sections = [
    coreSection(),
    ONE_WAY,
    capabilitiesSection(),
    ...MODULES.map(moduleSection),
    modulesSection(),
    globalsSection(),
    rulesSection(),
  ];
  return `${[opening, ...sections].join("\n\n")}\n`;
}
