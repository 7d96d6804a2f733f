// Each block of commands on the database pages belongs to a procedure that a system test follows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PAGES, PROCEDURES } from "./database-procedures.ts";
import { procedureOf, readPage } from "./pages.ts";

const COMMANDS = ["sh", "bash", "console", "sql"];
const listed = Object.values(PROCEDURES).flatMap((names) => names.map(([page, name]) => `${page}: ${name}`));

const blocks = Object.values(PAGES).flatMap((page) =>
  readPage(page)
    .blocks.filter(({ language }) => COMMANDS.includes(language))
    .map((block) => {
      const name = procedureOf(block)?.name;
      return { place: `${page}:${block.line}`, procedure: `${page}: ${name}` };
    }),
);

test("a system test runs each block of commands on the database pages", () => {
  assert.deepEqual(
    blocks.filter(({ procedure }) => !listed.includes(procedure)).map(({ place }) => place),
    [],
    'Put "<!-- not run: NAME, on one node -->" above the block, and list NAME in test/docs/database-procedures.ts.',
  );
});

test("each listed procedure is on its page", () => {
  assert.deepEqual(
    listed.filter((name) => !blocks.some(({ procedure }) => procedure === name)),
    [],
  );
});

test("the database pages have no indented block of commands, which no test would see", () => {
  for (const page of Object.values(PAGES))
    assert.doesNotMatch(readPage(page).text, new RegExp(`^ +\`\`\`(${COMMANDS.join("|")})$`, "m"), page);
});
