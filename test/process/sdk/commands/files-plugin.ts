// Scenarios for node:fs and for the libraries of zx. Those of PASSING assert by themselves.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs, { createReadStream, createWriteStream, existsSync } from "node:fs";
import * as files from "node:fs/promises";
import { homedir } from "node:os";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { defineResourceAgent, Type } from "systole/sdk";
import { $, cd, fs as extra, glob, YAML } from "zx";

type Scenarios = Readonly<Record<string, (open: string, directory: string) => Promise<unknown>>>;

const modeOf = async (path: string): Promise<number> => (await files.stat(path)).mode & 0o7777;

/**
 * `open` may be read and written. It has `link`, which leads to the directory `closed` beside it, which has `secret`.
 */
export const PASSING: Scenarios = {
  async "files are written, read, copied, renamed and removed"(open) {
    await files.writeFile(`${open}/a`, new Uint8Array([0, 255]));
    await files.appendFile(`${open}/a`, "ff", "hex");
    await files.copyFile(`${open}/a`, `${open}/b`);
    await files.rename(`${open}/b`, `${open}/c`);
    assert.equal(await files.readFile(new URL(`file://${open}/c`), "hex"), "00ffff");
    await assert.rejects(files.writeFile(`${open}/a`, "", { flag: "wx" }), { code: "EEXIST" });
    await files.unlink(`${open}/c`);
    await files.unlink(`${open}/c`);
    const uses: ((path: string) => Promise<unknown>)[] = [files.readFile, files.stat, files.access, files.readdir];
    for (const use of uses) await assert.rejects(use(`${open}/c`), { code: "ENOENT", path: `${open}/c` });
  },
  async "modes are private by default, and never setuid"(open) {
    await files.writeFile(`${open}/a`, "");
    await files.writeFile(`${open}/b`, "", { mode: 0o666 });
    await files.mkdir(`${open}/d`);
    assert.deepEqual(
      await Promise.all(["a", "b", "d"].map((name) => modeOf(`${open}/${name}`))),
      [0o600, 0o644, 0o700],
    );
    await assert.rejects(files.access(`${open}/a`, files.constants.X_OK), { code: "EACCES" });
    await files.chmod(`${open}/a`, "755");
    await assert.rejects(files.chmod(`${open}/a`, 0o4755));
    assert.equal(await modeOf(`${open}/a`), 0o755);
  },
  async "directories are made, listed and removed"(open) {
    await files.mkdir(`${open}/a/b`, { recursive: true });
    await files.writeFile(`${open}/a/b/c`, "x");
    assert.deepEqual(await files.readdir(`${open}/a`, { recursive: true }), ["b", "b/c"]);
    const entries = await files.readdir(open, { withFileTypes: true });
    assert.deepEqual(
      entries.map((entry) => `${entry.name} ${entry.isDirectory()} ${entry.isSymbolicLink()}`),
      ["a true false", "link false true"],
    );
    await assert.rejects(files.rmdir(`${open}/a`), { code: "ENOTEMPTY" });
    await assert.rejects(files.rm(`${open}/a`));
    await files.rmdir(await files.mkdtemp(`${open}/t`));
    await files.rm(`${open}/a`, { recursive: true });
    await files.rm(`${open}/link`, { recursive: true });
    assert.deepEqual(await files.readdir(open), []);
  },
  async "callbacks and streams work, and synchronous functions say that they do not"(open) {
    await promisify(fs.writeFile)(`${open}/a`, "text");
    await pipeline(createReadStream(`${open}/a`, { start: 1 }), createWriteStream(`${open}/b`));
    assert.equal(await promisify(fs.readFile)(`${open}/b`, "utf8"), "ext");
    await pipeline(extra.createReadStream(`${open}/b`), extra.createWriteStream(`${open}/a`));
    assert.equal(await files.readFile(`${open}/a`, "utf8"), "ext");
    await assert.rejects(promisify(fs.stat)(`${open}/c`), { code: "ENOENT" });
    assert.throws(() => existsSync(`${open}/a`), { code: "unimplemented" });
  },
  async "a write stream confirms only what is in the file"(open) {
    const write = (stream: fs.WriteStream, data: string | Uint8Array): Promise<unknown> =>
      new Promise((resolve) => stream.write(data, (error) => resolve(error ?? undefined)));
    await files.writeFile(`${open}/a`, "old ");
    for (const [flags, expected] of Object.entries({ a: "old one", w: "one" })) {
      const stream = createWriteStream(`${open}/a`, { flags });
      assert.equal(await write(stream, "one"), undefined);
      assert.equal(await files.readFile(`${open}/a`, "utf8"), expected);
      stream.write(" two");
      stream.write(" three");
      await new Promise((resolve) => stream.close(resolve));
      assert.deepEqual([await files.readFile(`${open}/a`, "utf8"), stream.bytesWritten], [`${expected} two three`, 13]);
    }
    const large = createWriteStream(`${open}/large`, { flags: "wx" });
    await once(large, "ready");
    assert.equal(await write(large, new Uint8Array(1_100_000)), undefined);
    assert.equal((await files.stat(`${open}/large`)).size, 1_100_000);
    const refused = createWriteStream(`${open}/a`, { flags: "wx" }).on("error", () => undefined);
    assert.equal(Object(await write(refused, "x")).code, "EEXIST");
    const reader = createReadStream(`${open}/a`);
    await new Promise((resolve) => reader.close(resolve));
    assert.ok(reader.destroyed);
  },
  async "what is not granted is EACCES, and the call goes on"(open, directory) {
    await files.writeFile(`${open}/a`, "");
    await assert.rejects(files.readdir(`${directory}/closed`), { code: "EACCES" });
    await assert.rejects(files.readdir(`${open}/link`));
    for (const closed of [`${directory}/closed`, `${open}/link`, `${open}/../closed`]) {
      const secret = `${closed}/secret`;
      const uses = [
        ...[() => files.readFile(secret), () => files.stat(secret), () => files.access(secret)],
        ...[() => files.writeFile(secret, ""), () => files.appendFile(secret, "x")],
        ...[
          () => files.rm(secret, { force: true }),
          () => files.chmod(secret, 0o777),
          () => files.mkdir(`${closed}/d`),
        ],
        ...[() => files.rename(secret, `${open}/b`), () => files.rename(`${open}/a`, secret)],
        ...[() => files.copyFile(secret, `${open}/b`), () => files.rm(secret, { recursive: true })],
      ];
      for (const use of uses) await assert.rejects(use, { code: "EACCES" }, `${closed}: ${use}`);
    }
  },
  async "the home directory does not exist"() {
    await assert.rejects(files.readFile(`${homedir()}/.aws/config`), { code: "ENOENT" });
    await assert.rejects(files.writeFile(`${homedir()}/cache`, ""), { code: "ENOENT" });
  },
  async "glob finds files, and rejects when it is denied"(open, directory) {
    await files.unlink(`${open}/link`);
    await extra.outputJson(`${open}/d/a.conf`, { a: 1 });
    await files.writeFile(`${open}/b.conf`, "");
    assert.deepEqual(await glob(`${open}/*.conf`), [`${open}/b.conf`]);
    assert.deepEqual(await glob(`${open}/none/*`), []);
    cd(open);
    assert.deepEqual((await glob("**/*.conf")).sort(), ["b.conf", "d/a.conf"]);
    assert.deepEqual(YAML.parse(await extra.readFile(`${open}/d/a.conf`, "utf8")), { a: 1 });
    assert.deepEqual(await glob(`${directory}/partly/*.conf`), []);
    await assert.rejects(glob(`${directory}/partly/*.txt`), { code: "EACCES" });
    for (const pattern of ["*", "**", "secret"])
      await assert.rejects(glob(`${directory}/closed/${pattern}`), { code: "EACCES" }, pattern);
  },
};

const OTHERS: Scenarios = {
  uncaught: (_open, directory) => files.readFile(`${directory}/closed/secret`),
  async unawaited(open) {
    const stream = createWriteStream(`${open}/a`);
    stream.write("one ");
    stream.end("two");
  },
  async "unawaited and denied"(_open, directory) {
    createWriteStream(`${directory}/closed/secret`).end("x");
  },
  async overwrite(open) {
    await files.writeFile(`${open}/source`, "new");
    await files.writeFile(`${open}/written`, "new", { mode: 0o666 });
    await files.copyFile(`${open}/source`, `${open}/copied`);
    await pipeline(["n", "ew"], createWriteStream(`${open}/streamed`));
    await $`printf new`.pipe(`${open}/piped`);
    await pipeline(["n", "ew"], createWriteStream(`${open}/alias`));
  },
};

export default defineResourceAgent({
  name: "files-plugin",
  summary: "Scenarios for files",
  parameters: Type.Object({ scenario: Type.String(), directory: Type.String() }),
  permissions: {
    run: ["printf new"],
    read: ["{directory}/open/**", "{directory}/partly/*.conf"],
    write: ["{directory}/open/**"],
  },
  async monitor({ params: { scenario: name, directory } }) {
    const scenario = { ...PASSING, ...OTHERS }[name];
    assert.ok(scenario);
    await scenario(`${directory}/open`, directory);
    return "running";
  },
  async start() {},
  async stop() {},
});
