// The manual and the templates teach the SDK's core names, `ctx.$`, `ctx.daemon`, `ctx.fs` and `fetch`. One page has the
// other ways.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as sdk from "../../sdk/mod.ts";
import { CLIENT_AGENTS } from "../interop/libraries/agents.ts";
import { LIBRARY_AGENTS } from "../interop/library-agents.ts";
import { allPages, ROOT, readPage } from "./pages.ts";
import { CORE_NAMES } from "./sdk-core.ts";
import { EXAMPLES, OTHER_WAYS } from "./sdk-page.ts";

const REFERENCE = readPage("docs/reference/standard-apis.md");
/** The SDK reference lists every type, so only its examples count. The others do not teach authors. */
const EXEMPT = /^(docs\/(reference\/(standard-apis|sdk)\.md|internals\/)|CHANGELOG\.md)|\.(test|mock)\.ts$/;

const MEMBER = `(${OTHER_WAYS.join("|")})`;
const PATTERNS = [
  new RegExp(`\\b(ctx|context)\\.${MEMBER}\\b`),
  // Destructured from a context.
  new RegExp(`\\{ ([\\w$]+, )*${MEMBER}(, [\\w$]+)* \\}(?! from)`),
  // A server is no part of a plugin.
  /(?<!\{ createServer \} from )["`]node:(child_process|fs|https?)\b/,
  /from "(zx|execa|undici)\b/,
];

const otherWaysIn = (text: string): string[] => PATTERNS.flatMap((pattern) => pattern.exec(text)?.[0] ?? []);

const MAX_CORE_NAMES = 25;
const MAX_HTTP_AGENT_LINES = 60;

const templates = readdirSync(join(ROOT, "templates"), { recursive: true, encoding: "utf8" })
  .filter((name) => /\.(ts|md)$/.test(name))
  .map((name) => ({ path: `templates/${name}`, text: readFileSync(join(ROOT, "templates", name), "utf8") }));

/** The names that a text imports from the SDK. Any other form of import gives a name that does not exist. */
function importsIn(text: string): string[] {
  return [...text.matchAll(/(?:\{([^{}]*)\} from )?"systole\/sdk"/g)].flatMap(([, list = "*"]) =>
    list.split(",").flatMap((specifier) => /^\s*(?:type )?(\S+)/.exec(specifier)?.[1] ?? []),
  );
}

/** The values of the SDK that a text names as code. */
function mentionsIn(text: string): string[] {
  return Object.keys(sdk).filter((name) => new RegExp(`\`${name}[\`(]`).test(text));
}

test("the core of the SDK is small", () => {
  assert.ok(Object.keys(CORE_NAMES).length <= MAX_CORE_NAMES);
});

test("the templates and the pages import only core names, and the authors' pages teach no other", () => {
  const [index = ""] = /^## Write plugins$.*?^## /ms.exec(readPage("docs/README.md").text) ?? [];
  const pages = allPages().filter(({ path }) => path !== "docs/reference/sdk.md");
  const forAuthors = pages.filter(({ path }) => index.includes(`(${path.replace("docs/", "")})`));
  assert.ok(forAuthors.some(({ path }) => path === "docs/plugins/write-a-plugin.md"));

  const used = [
    ...[...templates, ...pages].flatMap(({ path, text }) => importsIn(text).map((name) => ({ path, name }))),
    ...[...templates, ...forAuthors].flatMap(({ path, text }) => mentionsIn(text).map((name) => ({ path, name }))),
  ];
  assert.deepEqual(
    used.filter(({ name }) => !Object.hasOwn(CORE_NAMES, name)),
    [],
  );
  assert.deepEqual(new Set(used.map(({ name }) => name)), new Set(Object.keys(CORE_NAMES)));
});

test("the agent for an HTTP API is short", () => {
  const agent = readFileSync(join(ROOT, "templates/resource-agent-http/example-address.ts"), "utf8");
  assert.ok(agent.trimEnd().split("\n").length <= MAX_HTTP_AGENT_LINES);
});

test("the guide to fence drivers quotes its template", () => {
  const { text = "" } =
    readPage("docs/plugins/write-a-fence-driver.md").blocks.find(({ language }) => language === "ts") ?? {};
  const template = readFileSync(join(ROOT, "templates/fence-device-rest/example-cloud.ts"), "utf8");
  for (const quote of text.split("\n\n")) assert.ok(template.includes(quote.replace(/^/gm, "  ")), quote);
});

test("no other page, example or template shows another way", () => {
  const examples = [...EXAMPLES].map(([path, text]) => ({ path, text }));

  const found = [...allPages(), ...examples, ...templates]
    .filter(({ path }) => !EXEMPT.test(path))
    .flatMap(({ path, text }) => otherWaysIn(text).map((way) => `${path}: ${way}`));
  assert.deepEqual(found, []);
});

test("the reference has each other way", () => {
  for (const name of OTHER_WAYS) assert.ok(REFERENCE.text.includes(`\`ctx.${name}\``), name);
});

test("the libraries that it lists are those with a test", () => {
  const [list = ""] = /(?<=## Libraries\n\n)[^.]*/.exec(REFERENCE.text) ?? [];
  const listed = [...list.matchAll(/`(.+?)`/g)].map(([, name]) => name);
  // zx has a section of its own, and net-snmp a test file.
  assert.deepEqual(
    [...listed, "zx"].sort(),
    [...Object.keys({ ...LIBRARY_AGENTS, ...CLIENT_AGENTS }), "net-snmp"].sort(),
  );
});
