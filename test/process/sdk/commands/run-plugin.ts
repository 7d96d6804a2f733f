// Scenarios for `$` and node:child_process under `permissions.run`. Those of PASSING assert by themselves.

import assert from "node:assert/strict";
import { exec, execFile, execSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { type Dollar, defineResourceAgent, Type } from "systole/sdk";
import { cd, echo, expBackoff, $ as imported, ProcessOutput, retry, sleep, within } from "zx";
import { $ as core } from "zx/core";

type Scenarios = Readonly<Record<string, ($: Dollar, directory: string) => Promise<unknown>>>;

const HOSTILE = ["", "a b", "'", '"', "$(echo x)", "`echo x`", "; echo x", "| cat", "*", "\\", "\n", "-n"];
const LONG_SECONDS = 600;

imported.env["FROM_TOP_LEVEL"] = "yes";

export const PASSING: Scenarios = {
  async "a value stays one argument, inside quotes too"($) {
    for (const value of HOSTILE) {
      const { stdout } = await $`printf '[%s]' ${value} '${value}' "x${value}" ${[value, 1]} ${[]}`;
      assert.equal(stdout, `[${value}][${value}][x${value}][${value}][1]`);
    }
    assert.equal(await $`printf %s ${$`echo a b`}`.text(), "a b");
    await assert.rejects($`echo ${"\0"}`.nothrow(), { code: "generic" });
    await assert.rejects(imported`echo ${undefined}`.nothrow(), { code: "generic" });
  },
  async "output is read as text, lines and JSON"($) {
    assert.deepEqual(await $`printf 'a\nb\n'`.lines(), ["a", "b"]);
    assert.deepEqual(await $`echo '{"a": 1}'`.json(), { a: 1 });
    const lines: string[] = [];
    for await (const line of $`printf 'a\nb'`) lines.push(line);
    assert.deepEqual(lines, ["a", "b"]);
    const long = "€".repeat(500_000);
    assert.ok((await $({ input: long })`cat | cat`).stdout === long, "no character is split between chunks");
  },
  async "a pipeline fails if any of its programs does"($) {
    assert.equal(await $`echo abc | cat | wc -c`.text(), "4\n");
    assert.equal(await $`echo abc`.pipe`cat`.pipe($`wc -c`).text(), "4\n");
    assert.equal(await $`sh -c 'exit 3' | cat`.exitCode, 3);
    await assert.rejects($`sh -c 'exit 3'`.pipe`cat`, { exitCode: 3, message: /^sh / });
    assert.equal(await $`yes | head -n 1`.exitCode, 141);
    assert.equal(await $`sh -c 'echo a; sleep 0.1; echo b' | head -n 1`.exitCode, 0);
  },
  async "a command is piped into a file"(_$, directory) {
    await imported`echo a`.pipe(`${directory}/out`);
    await assert.rejects(async () => await imported`sh -c 'echo b; exit 1'`.pipe(`${directory}/out`));
    assert.equal(await readFile(`${directory}/out`, "utf8"), "a\n");
  },
  async "input, cwd and env are passed"($, directory) {
    assert.equal(await $({ input: "" })`cat`.text(), "");
    assert.equal((await $({ input: "x".repeat(1_000_000) })`true`).exitCode, 0);
    assert.equal(await $({ cwd: directory })`pwd`.text(), `${directory}\n`);
    assert.equal(await $({ env: { A: "b", C: undefined } })`printenv A`.text(), "b\n");
    assert.equal(await $`printenv FROM_TOP_LEVEL`.text(), "yes\n");
  },
  async "commands that have ended do not count against the limit of a call"($) {
    for (let count = 0; count < 40; count += 1) await $`true | true`;
  },
  async "nothrow gives exit codes"($) {
    assert.equal((await $`sh -c 'exit 3'`.nothrow()).exitCode, 3);
    assert.equal((await $({ nothrow: true })`systole-test-missing`).exitCode, 127);
    await assert.rejects($`sh -c 'exit 3'`, ProcessOutput);
    await assert.rejects($`yes`.nothrow(), { message: /16 MiB/ });
  },
  async "timeout, kill and abort end a command"($) {
    await assert.rejects($`sleep ${LONG_SECONDS} | cat`.timeout(20), { signal: "SIGTERM", exitCode: null });
    const command = $`sleep ${LONG_SECONDS}`.nothrow();
    await command.kill("SIGKILL");
    assert.equal((await command).signal, "SIGKILL");
    await assert.rejects($({ signal: AbortSignal.timeout(20) })`sleep ${LONG_SECONDS}`);
  },
  async "cd holds for every $, until its block ends"($, directory) {
    await within(async () => {
      cd(directory);
      await sleep("1ms");
      for (const output of [await $`pwd`, await imported`pwd`, await core`pwd`])
        assert.equal(output.stdout, `${directory}\n`);
    });
    assert.equal(await $`pwd`.text(), "/\n");
  },
  async "retry repeats until it succeeds or gives up"($) {
    let attempts = 0;
    assert.equal((await retry(5, expBackoff(4, 1), () => $`sh -c ${`exit ${++attempts < 3 ? 1 : 0}`}`)).ok, true);
    await assert.rejects(
      retry(2, () => $`sh -c ${`exit ${++attempts}`}`),
      { exitCode: 5 },
    );
  },
  async "what cannot work says so"() {
    for (const use of [() => imported.sync`true`, () => imported({ prefix: "x" }), () => execSync("true")])
      assert.throws(use, { code: "unimplemented" });
    assert.throws(() => spawn("true", { uid: 1 }), { code: "unimplemented" });
  },
  async "execFile and exec work with promisify"() {
    assert.deepEqual(await promisify(execFile)("echo", ["$a", "b"]), { stdout: "$a b\n", stderr: "" });
    assert.equal((await promisify(exec)("sh -c 'echo ab; exit 1' | wc -c")).stdout, "3\n");
    await assert.rejects(promisify(exec)("sh -c 'echo no >&2; exit 3'"), { code: 3, stderr: "no\n" });
    await assert.rejects(promisify(execFile)("systole-test-missing"), { code: "ENOENT" });
    await assert.rejects(promisify(execFile)("yes", { maxBuffer: 4 }), { stdout: "y\ny\n" });
    await assert.rejects(promisify(exec)(`sleep ${LONG_SECONDS}`, { timeout: 20 }), { killed: true });
  },
  async "spawn streams in both directions"() {
    const child = spawn("cat");
    child.stdin.write("a");
    assert.equal(`${await once(child.stdout, "data")}`, "a");
    assert.equal(typeof child.pid, "number");
    child.stdin.end();
    assert.deepEqual(await once(child, "close"), [0, null]);
    assert.deepEqual(await once(spawn("echo", ["unread"]), "close"), [0, null]);
  },
};

/** None of these may start a program. */
export const DENIED: Scenarios = {
  "under nothrow": ($) => $`id`.nothrow(),
  "under catch": () => imported`id`.catch(() => undefined),
  "with other arguments": ($) => $`head -n ${"1 /etc/passwd"}`.exitCode,
  "first in a pipeline": ($) => $`id | cat`.nothrow(),
  "last in a pipeline": ($) => $`echo a | id`.nothrow(),
  "as the source of .pipe": ($) => $`id`.nothrow().pipe`cat`.nothrow(),
  "as the destination of .pipe": ($) => $`echo a`.pipe`cat`.pipe`id`.nothrow(),
  "as a script after .pipe": ($) => $`echo a`.pipe`cat > file`.nothrow(),
  "as another user": ($) => $({ user: "nobody" })`true`.nothrow(),
  "with LD_PRELOAD": ($) => $({ env: { LD_PRELOAD: "/x.so" } })`true`.nothrow(),
  "in execFile": () => promisify(execFile)("id").catch(() => undefined),
  "as a script in exec": () => promisify(exec)("true && true").catch(() => undefined),
};

const OTHERS: Scenarios = {
  script: ($) => $`echo a > file`.nothrow(),
  failed: ($) => $`sh -c 'echo one >&2; echo two >&2; exit 3'`,
  missing: ($) => $`systole-test-missing`,
  async "change settings"($, directory) {
    cd(directory);
    $.nothrow = true;
    imported.env["LEAKED"] = "yes";
    echo`said ${await $({ verbose: true })`echo verbose`}`;
  },
  async "see default settings"($) {
    assert.equal(await $`pwd`.text(), "/\n");
    await assert.rejects($`printenv LEAKED`, { exitCode: 1 });
  },
  async "leave a program running"($) {
    for await (const pid of $`sh -c ${`echo $$; exec sleep ${LONG_SECONDS}`}`) throw new Error(`pid ${pid}`);
  },
};

export default defineResourceAgent({
  name: "run-plugin",
  summary: "Scenarios for commands",
  parameters: Type.Object({ scenario: Type.String(), directory: Type.String() }),
  permissions: {
    run: "cat,echo,head -n 1,printenv,printf,pwd,sh,sleep,systole-test-missing,true,wc,yes".split(","),
    read: ["{directory}/**"],
    write: ["{directory}/**"],
  },
  async monitor({ $, params }) {
    const scenario = { ...PASSING, ...DENIED, ...OTHERS }[params.scenario];
    assert.ok(scenario);
    await scenario($, params.directory);
    return "running";
  },
  async start() {},
  async stop() {},
});
