// The allowlist of directories for external programs, tested with real files.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { allowedProgram } from "../../../../runtime/plugin-host/classes/allowed-programs.ts";

const root = realpathSync(mkdtempSync(join(tmpdir(), "systole-allowed-")));
after(() => rmSync(root, { recursive: true, force: true }));

function program(path: string, mode = 0o755): string {
  const file = join(root, path);
  mkdirSync(join(file, ".."), { recursive: true });
  writeFileSync(file, "#!/bin/sh\n");
  chmodSync(file, mode);
  return file;
}

const allowed = { directories: [join(root, "here"), join(root, "missing")], text: "They lie here." };
const ask = (path: string, settings = {}) => allowedProgram({ subject: "ops", path, settings }, allowed);

test("a program in or below an allowed directory may run, also through a link", async () => {
  const file = program("here/deep/tell.sh");
  assert.equal(await ask(file, { debug: "yes" }), file);
  symlinkSync(file, join(root, "link.sh"));
  assert.equal(await ask(join(root, "link.sh")), file, "what counts is where the program itself lies");
});

test("others are refused with the reason and the remedy", async () => {
  symlinkSync(program("elsewhere/tell.sh"), join(root, "here/out.sh"));
  const file = program("here/tell.sh");
  const cases: readonly (readonly [string, string, RegExp])[] = [
    ["tell.sh", "privileges", /^ops: the program tell.sh is not an absolute path. They lie here./],
    [join(root, "here/none.sh"), "not-installed", /there is no program/],
    [join(root, "elsewhere/tell.sh"), "privileges", /not in an allowed directory. They lie here./],
    [join(root, "here/out.sh"), "privileges", /not in an allowed directory/],
    [join(root, "here/../elsewhere/tell.sh"), "privileges", /not in an allowed directory/],
    [program("here-too/tell.sh"), "privileges", /not in an allowed directory/],
    [join(root, "here"), "privileges", /not in an allowed directory/],
    [program("here/plain.sh", 0o644), "privileges", /chmod 755/],
    [program("here/open.sh", 0o757), "privileges", /chmod o-w/],
  ];
  for (const [path, code, message] of cases) await assert.rejects(ask(path), { code, message }, path);
  await assert.rejects(ask(file, { LD_PRELOAD: "/x.so" }), { code: "arguments", message: /LD_PRELOAD would decide/ });
});
