// No code decides by a text that is meant for people: it may be reworded. Decisions use codes and typed members.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Argument, type Expression, Visitor } from "oxc-parser";
import { type Source, sources } from "./sources.ts";

/** These search the output or the files of other programs. */
const FOREIGN = [
  "authoring/real-service/verdicts.ts",
  "cli/suggestions.ts",
  "client/files/contents.ts",
  "formats/foreign.ts",
  "migration/import/heartbeat-file.ts",
  "migration/import/keepalived/scripts.ts",
  "migration/import/keepalived/statements.ts",
  "os/processes/marks.ts",
  "pacemaker-tools/agents/metadata.ts",
  "packaging/build/sandbox-types.ts",
  "plugin-host/capabilities/copies/evidence.ts",
  "plugin-host/capabilities/network/tls.ts",
  "plugin-host/capabilities/network/trust-store.ts",
  "plugin-host/package/bundler.ts",
  "plugin-host/package/deno-equivalents.ts",
  "plugin-host/package/source.ts",
  "plugin-host/sandbox/child.ts",
  "plugin-host/sandbox/debugging.ts",
  "plugin-host/trust/signature.ts",
  "standalone/ocf-agent/cluster.ts",
  "web/server.ts",
];

/** All other searches, counted by file. Do not add one: pass the fact as data. */
const EXCEPTIONS = {
  // Marks that are stored: in the author of a change, around quoted output, and in an output file.
  "kernel/cib/authors.ts": 1,
  "model/secrets.ts": 1,
  "plugin-host/capabilities/daemon-output.ts": 1,
  // The causes of a degradation, in the words of an agent or of an older node.
  "model/records/resource-report.ts": 2,
  // The exit reasons of an older node.
  "model/history/doubts.ts": 1,
  // What the system or a plugin has put into a message: an error code, a position in the source.
  "cli/commands/dev/handlers.ts": 1,
  "plugin-host/calls/obstacles.ts": 1,
  // Whether one text quotes another, whatever their words.
  "advice/status/status-filter.ts": 1,
  "plugin-host/capabilities/daemons.ts": 1,
  "plugin-host/sandbox/guest/error-log.ts": 1,
};

const SEARCHES = /^(startsWith|endsWith|includes|indexOf|lastIndexOf|split|match|matchAll|search)$/;
/** The names of display texts. `text` counts only as a member: as a variable, it is any string. */
const DISPLAYED =
  /(\b(message|reason|summary|title|detail|degraded|why|verb)|\.text|\b(error|constraint|problem)Text\(\w+\))\??$/;
const WORDS = /[A-Za-z]{2}[:,]? [A-Za-z]{2}/;

function searchesIn({ text, program }: Source): string[] {
  const found: string[] = [];
  const code = (node: { start: number; end: number }): string => text.slice(node.start, node.end);
  const isDisplayed = (node: Argument | Expression | undefined): boolean =>
    node !== undefined && DISPLAYED.test(code(node).replace(/ \?\? ""$/, ""));
  const hasWords = (node: Argument | Expression | undefined): boolean =>
    (node?.type === "Literal" || node?.type === "TemplateLiteral") &&
    WORDS.test(code(node).replace(/\$\{.*?\}/g, "xx"));

  new Visitor({
    Literal: (node) => {
      if ("regex" in node && hasWords(node)) found.push(code(node));
    },
    BinaryExpression: (node) => {
      const { left, operator, right } = node;
      const isSentence = /^["`]([A-Z][a-z]|systole )/.test(code(right));
      const isShown = DISPLAYED.test(code(left)) || code(left) === "command";
      if (/^[!=]==$/.test(operator) && isSentence && isShown) found.push(code(node));
    },
    CallExpression: (node) => {
      const [first] = node.arguments;
      if (node.callee.type !== "MemberExpression" || first === undefined || code(first) === '"\\n"') return;

      const { object, property } = node.callee;
      const isMarkOrQuote = /^(text|value)$/.test(code(object)) && /^mark$|\.text$/.test(code(first));
      const isListed = /^\["[A-Z][a-z]/.test(code(object)) && isDisplayed(first);
      const isSearch = SEARCHES.test(code(property))
        ? isDisplayed(object) || hasWords(first) || isMarkOrQuote || isListed
        : /^(test|exec)$/.test(code(property)) && isDisplayed(first);
      if (isSearch) found.push(code(node));
    },
  }).visit(program);
  return found;
}

test("no code matches a text that is meant for people", () => {
  const found = new Map(
    sources
      .filter(({ path }) => path.startsWith("runtime/") && path !== "runtime/protocol/older-texts.ts")
      .map((source) => [source.path.slice("runtime/".length), searchesIn(source)] as const)
      .filter(([, searches]) => searches.length > 0),
  );
  const own = [...found].filter(([path]) => !FOREIGN.includes(path));

  assert.deepEqual(Object.fromEntries(own.map(([path, searches]) => [path, searches.length])), EXCEPTIONS);
  assert.deepEqual(
    FOREIGN.filter((path) => !found.has(path)),
    [],
  );
});

test("one type describes what is wrong with a cluster", () => {
  const declaring = sources.filter(
    ({ path, text }) => path.startsWith("runtime/") && /^(export )?(interface|type) (Problem|Finding)\b/m.test(text),
  );
  assert.deepEqual(
    declaring.map(({ path }) => path),
    ["runtime/model/status/problem-schema.ts"],
  );
});
