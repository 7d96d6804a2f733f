// The manual and the templates teach `ctx.$`, `ctx.daemon`, `ctx.fs` and `fetch`. One page has the other ways.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CLIENT_AGENTS } from "../interop/libraries/agents.ts";
import { LIBRARY_AGENTS } from "../interop/library-agents.ts";
import { allPages, ROOT, readPage } from "./pages.ts";
import { EXAMPLES, OTHER_WAYS } from "./sdk-page.ts";

const REFERENCE = readPage("docs/standard-apis.md");
/** The SDK reference lists every type, so only its examples count. The others do not teach authors. */
const EXEMPT = /^(docs\/(standard-apis\.md|sdk\.md|internals\/)|CHANGELOG\.md)|\.(test|mock)\.ts$/;

const MEMBER = `(${OTHER_WAYS.join("|")})`;
const PATTERNS = [
  new RegExp(`\\b(ctx|context)\\.${MEMBER}\\b`),
  // Destructured from a context.
  new RegExp(`\\{ ([\\w$]+, )*${MEMBER}(, [\\w$]+)* \\}(?! from)`),
  /["`]node:(child_process|fs|https?)\b/,
  /from "(zx|execa|undici)\b/,
];

const otherWaysIn = (text: string): string[] => PATTERNS.flatMap((pattern) => pattern.exec(text)?.[0] ?? []);

test("no other page, example or template shows another way", () => {
  const templates = readdirSync(join(ROOT, "templates"), { recursive: true, encoding: "utf8" })
    .filter((name) => /\.(ts|md)$/.test(name))
    .map((name) => ({ path: `templates/${name}`, text: readFileSync(join(ROOT, "templates", name), "utf8") }));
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
