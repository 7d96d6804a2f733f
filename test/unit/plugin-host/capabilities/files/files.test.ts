// Tests `ctx.fs` on real files: it obeys the grants, and links do not bypass them. `files` may read and write below
// open/ in a temporary directory, and closed/secret is the file that it must not reach.

import assert from "node:assert/strict";
import {
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { grantedFiles } from "../../../../../runtime/plugin-host/capabilities/files/files.ts";
import { checkPath } from "../../../../../runtime/plugin-host/capabilities/files/paths.ts";
import { createGrants } from "../../../../../runtime/plugin-host/capabilities/grants.ts";
import { skipIfQuick } from "../../../../runs.ts";

const directory = realpathSync(mkdtempSync(join(tmpdir(), "systole-files-")));
after(() => rmSync(directory, { recursive: true, force: true }));
mkdirSync(join(directory, "open"));
mkdirSync(join(directory, "closed"));
writeFileSync(join(directory, "closed", "secret"), "secret");

const pattern = [`${directory}/open/**`];
const files = grantedFiles(createGrants("agents/x", "r", { read: pattern, write: pattern }, {}, () => undefined));
const inOpen = (name: string): string => join(directory, "open", name);

test("a granted file is written with mode 0600, read back and removed; a missing one is no error", async () => {
  assert.equal(await files.readText(inOpen("a")), undefined);
  await files.writeText(inOpen("a"), "text");
  assert.equal(await files.readText(inOpen("a")), "text");
  assert.equal(statSync(inOpen("a")).mode & 0o777, 0o600);
  assert.deepEqual(readdirSync(join(directory, "open")), ["a"]);
  await files.remove(inOpen("a"));
  await files.remove(inOpen("a"));
  assert.equal(await files.readText(inOpen("a")), undefined);
});

test("a path that is not granted is denied, in any spelling", async () => {
  for (const path of [join(directory, "closed/secret"), `${directory}/open/../closed/secret`, "/etc/passwd"]) {
    await assert.rejects(files.readText(path), { code: "permission-denied" }, path);
    await assert.rejects(files.writeText(path, "x"), { code: "permission-denied" }, path);
    await assert.rejects(files.remove(path), { code: "permission-denied" }, path);
  }
  await assert.rejects(files.readText("relative"), { code: "arguments" });
  await assert.rejects(files.readText(`${inOpen("a")}\0b`), { code: "arguments" });
  assert.equal(readFileSync(join(directory, "closed/secret"), "utf8"), "secret");
});

test("a symbolic link in a granted directory gives no further access", async () => {
  symlinkSync(join(directory, "closed"), inOpen("folder"));
  symlinkSync(join(directory, "closed/secret"), inOpen("link"));
  await assert.rejects(files.readText(inOpen("folder/secret")), { code: "permission-denied" });
  await assert.rejects(files.remove(inOpen("folder/secret")), { code: "permission-denied" });
  await assert.rejects(files.readText(inOpen("link")), { code: "permission-denied" });
  await files.writeText(inOpen("link"), "mine");
  assert.equal(readFileSync(join(directory, "closed/secret"), "utf8"), "secret", "the link was replaced, not followed");
});

test("links in a path that the operator wrote are followed, such as /var/run, but not in the part that a wildcard matches", async () => {
  for (const one of ["real/app", "real/other"]) mkdirSync(join(directory, one), { recursive: true });
  symlinkSync("real", join(directory, "written"));
  symlinkSync("../other", join(directory, "real/app/away"));
  symlinkSync("app/state", join(directory, "real/alias"));
  writeFileSync(join(directory, "real/other/secret"), "secret");
  const permissions = { read: ["{file}", "{directory}/**"], write: ["{file}", "{directory}/**"] };
  const allowed = (values: Readonly<Record<string, string>>) =>
    grantedFiles(createGrants("agents/x", "r", permissions, values, () => undefined));
  for (const file of [
    `${directory}/written/app/state`,
    `${directory}//written/./app/../app/state/`,
    `${directory}/written/alias`,
  ]) {
    const own = allowed({ file });
    assert.equal(await own.readText(file), undefined, file);
    await own.writeText(file, "mine");
    assert.equal(await own.readText(file), "mine", file);
    assert.equal(readFileSync(join(directory, "real/app/state"), "utf8"), "mine", file);
    assert.equal(
      await checkPath(
        createGrants("agents/x", "r", permissions, { file }, () => undefined),
        "write",
        file,
      ),
      `${directory}/real/app/state`,
    );
    rmSync(join(directory, "real/app/state"));
  }
  const below = allowed({ directory: `${directory}/written/app` });
  await below.writeText(`${directory}/written/app/a`, "a");
  assert.equal(await below.readText(`${directory}/written/app/a`), "a");
  await assert.rejects(below.readText(`${directory}/written/app/away/secret`), { code: "permission-denied" });
});

test("a link that another user has created is not followed", {
  skip: skipIfQuick || (process.getuid?.() !== 0 && "needs root"),
}, async () => {
  symlinkSync("closed", join(directory, "foreign"));
  lchownSync(join(directory, "foreign"), 65_534, 65_534);
  const file = `${directory}/foreign/secret`;
  const own = grantedFiles(createGrants("agents/x", "r", { read: ["{file}"] }, { file }, () => undefined));
  await assert.rejects(own.readText(file), { code: "permission-denied" });
});

test("an oversized file and a missing directory have their own errors", async () => {
  writeFileSync(inOpen("large"), Buffer.alloc(1024 * 1024 + 1));
  await assert.rejects(files.readText(inOpen("large")), { code: "generic", message: /more than 1048576 bytes/ });
  await assert.rejects(files.writeText(inOpen("x"), "x".repeat(1024 * 1024 + 1)), { code: "generic" });
  await assert.rejects(files.writeText(inOpen("none/x"), "x"), {
    code: "generic",
    message: /directory does not exist/,
  });
});

test("a file of the largest size is read whole", async () => {
  const text = Array.from({ length: 1024 * 64 }, (_, line) => `${line}`.padStart(15, "0")).join("\n");
  writeFileSync(inOpen("whole"), `${text}\n`);
  assert.equal(Buffer.byteLength(text) + 1, 1024 * 1024);
  assert.equal(await files.readText(inOpen("whole")), `${text}\n`);
});

test("files in /sys and /proc are checked like any other", { skip: process.platform !== "linux" }, async () => {
  const kernel = (read: readonly string[], device: string) =>
    grantedFiles(createGrants("agents/x", "r", { read }, { device }, () => undefined));
  const flags = kernel(["/sys/class/net/{device}/flags", "/proc/self/mountinfo"], "lo");
  assert.match((await flags.readText("/sys/class/net/lo/flags")) ?? "", /^0x/);
  assert.match((await flags.readText("/proc/self/mountinfo")) ?? "", / \/ /);
  await assert.rejects(flags.readText("/sys/class/net/lo/address"), { code: "permission-denied" });
  await assert.rejects(flags.readText("/proc/net/route"), { code: "permission-denied" });
  assert.equal(
    await kernel(["/sys/class/net/{device}/flags"], "none").readText("/sys/class/net/none/flags"),
    undefined,
  );
});
