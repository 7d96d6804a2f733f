// No command of the manual, the help or a template shows a password to other users, or stores one in the configuration.
// This sees the commands that end too soon for the safety judge of the system tests, and those that no test runs.

import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { allPages, EXAMPLE_PASSWORD, ROOT, readPage } from "./pages.ts";

const templatePages = readdirSync(join(ROOT, "templates"))
  .map((name) => `templates/${name}/README.md`)
  .filter((path) => existsSync(join(ROOT, path)));

const HERE_DOCUMENT = /<<'END'.*?^END$/gms;
/** The shell starts no process for these, and other users cannot read a process's environment. */
const PRIVATE = /\b(echo|printf)( +('[^']*'|"[^"]*"))+|^(\$ )?[A-Z_]+=\S+|\| [A-Z_]+=\S+/gm;
const SECRET_PARAMETER = /--param ["']?\w*(password|token|community)=(?!secret:cluster:)/i;

const commands = [...allPages(), ...templatePages.map(readPage)].flatMap(({ path, blocks }) =>
  blocks
    .filter(({ language }) => language === "sh" || language === "console")
    .flatMap(({ text }) => text.replace(HERE_DOCUMENT, "").replace(PRIVATE, "").split("\n"))
    .map((line) => `${path}: ${line.trim()}`),
);

test("no password is an argument of a program", () => {
  assert.deepEqual(
    commands.filter((line) => EXAMPLE_PASSWORD.test(line)),
    [],
  );
});

test("each password in a parameter is a cluster secret", () => {
  assert.deepEqual(
    commands.filter((line) => SECRET_PARAMETER.test(line)),
    [],
  );
});
