// Tests running programs as another user: only the user, groups and variables change.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { runCommand } from "../../../../runtime/os/programs/run.ts";
import { type Privileges, startWith } from "../../../../runtime/os/programs/user.ts";
import { requires } from "../../../lab/requires.ts";

const context = { signal: new AbortController().signal, childEnvironment: { MARK: "n1" } };
const isRoot = process.getuid?.() === 0;
const skip = requires("root", { "/usr/bin/setpriv": "util-linux", "/usr/bin/prlimit": "util-linux" });
const start = { program: "id", args: [], directory: "/" };
/** Builds a program's environment from these variables and PATH. */
const same = (variables: Readonly<Record<string, string>>) => ({ PATH: process.env["PATH"] ?? "", ...variables });

test("a program has the user, its groups and its variables, and keeps the node's mark", { skip }, async () => {
  const script = 'echo "$(id -un) $(id -gn) $(id -Gn) $HOME $USER $LOGNAME $MARK"';
  const { stdout } = await runCommand("sh", ["-c", script], { user: "daemon" }, context);
  assert.match(stdout, /^daemon daemon daemon \/usr\/sbin daemon daemon n1\n$/);
});

test("a missing program is reported as not installed, for every user", { skip }, async () => {
  for (const program of ["no-such-program", "/no/such/program"])
    await assert.rejects(runCommand(program, [], { user: "daemon" }, context), { code: "not-installed" });
  await assert.rejects(runCommand("true", [], { user: "daemon", directory: "/no/such" }, context), {
    code: "arguments",
  });
});

test("an unknown or malformed user name is refused", async () => {
  for (const user of ["no-such-user", "root:x", "", "-x", "0", "daemon\nroot"])
    await assert.rejects(runCommand("true", [], { user }, context), { code: "not-installed", message: /has no user/ });
});

test("a node that is not root runs nothing as another user", (t) => {
  const { getuid } = process;
  t.after(() => {
    if (getuid !== undefined) process.getuid = getuid;
  });
  process.getuid = () => 12_345;
  assert.throws(() => startWith({ user: "root" }, start, same), {
    code: "privileges",
    message: /does not run as root/,
  });
});

test("the node's own user needs no change", () => {
  const own = isRoot ? "root" : (process.env["USER"] ?? "");
  if (own !== "") assert.equal(startWith({ user: own }, start, same).file, "id");
  assert.deepEqual(startWith({}, start, same), { file: "id", args: [], env: same({}) });
});

test("a group and limits apply with and without a user", { skip }, () => {
  const script = 'echo "$(id -un) $(id -gn) $(ulimit -Sn) $(ulimit -Hn)"';
  const outputWith = (privileges: Privileges): string => {
    const { file, args, env } = startWith(privileges, { program: "sh", args: ["-c", script] }, same);
    return execFileSync(file, args, { env, encoding: "utf8" });
  };

  assert.equal(outputWith({ user: "daemon", group: "mail", limits: { nofile: 77 } }), "daemon mail 77 77\n");
  assert.equal(outputWith({ group: "mail", limits: { nofile: 78 } }), "root mail 78 78\n");
});

test("an unknown group is refused", () => {
  assert.throws(() => startWith({ group: "no-such-group" }, start, same), { code: "not-installed" });
});
