// Snippets for node:fs and node:fs/promises. Those of the functions that both have run against each.

import { execFile } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import promises from "node:fs/promises";
import { text } from "node:stream/consumers";
import { finished } from "node:stream/promises";
import { promisify } from "node:util";
import { asRoot, failureOf, pick, type Snippets, unsupported, type World } from "./snippet.ts";

type Files = typeof promises;

const ERROR_FIELDS = ["errno", "syscall", "path"];
const COUNTS = ["dev", "ino", "nlink", "mode", "uid", "gid", "rdev", "size", "blksize", "blocks"];

/** Runs a script in the directory, to prepare or to observe files without the functions under test. */
async function shell({ directory }: World, script: string): Promise<string> {
  return (await promisify(execFile)("sh", ["-ec", script], { cwd: directory })).stdout;
}

async function fileWith(world: World, content: string): Promise<string> {
  await shell(world, `printf '${content}' >file`);
  return `${world.directory}/file`;
}

/** Runs a script between two writes of a stream. */
async function writeAround(world: World, script: string): Promise<string> {
  const stream = fs.createWriteStream(`${world.directory}/file`, { flags: "a" });
  await new Promise((resolve) => stream.write("a", resolve));
  await shell(world, script);
  await finished(stream.end("b"));
  return await shell(world, "cat file");
}

const reading = (files: Files): Snippets => ({
  "readFile: encoding flag": async (world) => {
    const file = await fileWith(world, "é");
    return [await files.readFile(file), await files.readFile(file, { encoding: "hex", flag: "r" })];
  },
  "reading with a flag that creates": unsupported(({ directory }) => files.readFile(`${directory}/a`, { flag: "a+" })),
  "readFile writeFile appendFile: signal": async (world) => {
    const [file, signal] = [await fileWith(world, "old"), AbortSignal.abort()];
    return [
      await failureOf(() => files.readFile(file, { signal }), "name"),
      await failureOf(() => files.writeFile(file, "new", { signal }), "name"),
      await failureOf(() => files.appendFile(file, "new", { signal } as object), "name"),
      await shell(world, "cat file"),
    ];
  },
  "readdir: encoding recursive withFileTypes": async (world) => {
    await shell(world, "mkdir a; touch a/b c");
    const entries = await files.readdir(world.directory, { withFileTypes: true, encoding: "buffer" });
    return [
      (await files.readdir(world.directory, { recursive: true })).sort(),
      await files.readdir(world.directory, { encoding: "buffer" }),
      await files.readdir(world.directory, "hex"),
      entries.map((entry) => [entry.name, entry.isDirectory()]),
    ];
  },
  "stat lstat: bigint": async (world) => {
    await shell(world, "touch -d @1000000000.123456789 file; ln -s file link");
    const link = `${world.directory}/link`;
    const [target, own] = [await files.stat(link, { bigint: true }), await files.lstat(link, { bigint: true })];
    return [pick(target, "size", "mode", "mtimeNs", "atimeNs", "mtimeMs", "mtime"), own.size, own.isSymbolicLink()];
  },
  "a link within the directory is followed": async (world) => {
    await shell(
      world,
      "mkdir available enabled; echo text >available/site; ln -s ../available/site enabled; ln -s available all",
    );
    const link = `${world.directory}/enabled/site`;
    await files.chmod(link, 0o640);
    return [
      await files.readFile(link, "utf8"),
      await files.readdir(`${world.directory}/all`),
      await shell(world, "stat -Lc %a enabled/site"),
    ];
  },
  "errors name their cause": async (world) => {
    const [file, missing] = [await fileWith(world, ""), `${world.directory}/missing`];
    return [
      await failureOf(() => files.readFile(missing), ...ERROR_FIELDS),
      await failureOf(() => files.stat(missing), ...ERROR_FIELDS),
      await failureOf(() => files.readdir(file), ...ERROR_FIELDS),
      await failureOf(() => files.mkdir(file), ...ERROR_FIELDS),
      await failureOf(() => files.access(file, fs.constants.X_OK), ...ERROR_FIELDS),
      await failureOf(() => files.rename(missing, file), ...ERROR_FIELDS, "dest"),
      await failureOf(() => files.chown(missing, -1, -1), ...ERROR_FIELDS),
    ];
  },
});

const writing = (files: Files): Snippets => ({
  "writeFile appendFile: encoding flag flush mode": async (world) => {
    const [a, b] = [`${world.directory}/a`, `${world.directory}/b`];
    await files.writeFile(a, "41", { encoding: "hex", mode: 0o640, flush: true });
    await files.writeFile(a, "B", { flag: "a" });
    await files.appendFile(b, "43", { encoding: "hex", mode: "750", flag: "ax", flush: true });
    return [
      await failureOf(() => files.writeFile(a, "", { flag: "wx" })),
      await shell(world, "cat a b; stat -c %a a b"),
    ];
  },
  "mkdir: mode recursive": async (world) => {
    const make = (path: string) => files.mkdir(`${world.directory}/${path}`, { recursive: true, mode: 0o750 });
    const made = [
      await make("a/b"),
      await make("a/b/c/d"),
      await make("a/b"),
      await files.mkdir(`${world.directory}/e`),
    ];
    return [made, await shell(world, "stat -c %a a a/b/c/d; touch file"), await failureOf(() => make("file"))];
  },
  "mkdtemp: encoding": async ({ directory }) => {
    const path = await files.mkdtemp(`${directory}/a`, { encoding: "buffer" });
    return [path.subarray(0, -6), (await files.stat(path)).mode];
  },
  "rm: force recursive maxRetries retryDelay": async (world) => {
    await shell(world, "mkdir -p a/b; touch a/b/c d");
    const remove = (name: string, options?: fs.RmOptions) =>
      failureOf(() => files.rm(`${world.directory}/${name}`, options ?? {}));
    return [
      [
        await remove("missing"),
        await remove("missing", { recursive: true }),
        await remove("no/missing", { force: true }),
      ],
      [await remove("a"), await remove("a", { recursive: true, maxRetries: 2, retryDelay: 1 }), await remove("d")],
      await shell(world, "ls"),
    ];
  },
  "rmdir: recursive maxRetries retryDelay": async (world) => {
    await shell(world, "mkdir -p a/b");
    const remove = (options: object) => failureOf(() => files.rmdir(`${world.directory}/a`, options));
    return [await remove({}), await remove({ recursive: true, maxRetries: 1, retryDelay: 1 }), await remove({})];
  },
  "unlink of a missing file": ({ directory }) => failureOf(() => files.unlink(`${directory}/missing`), ...ERROR_FIELDS),
  "copyFile gives the copy the mode of the original": async (world) => {
    await shell(world, "echo text >a; chmod 666 a; touch b");
    const copy = (name: string, flags?: number) =>
      files.copyFile(`${world.directory}/a`, `${world.directory}/${name}`, flags ?? 0);
    await Promise.all([copy("b"), copy("c", fs.constants.COPYFILE_FICLONE)]);
    return [
      await shell(world, "cat b c; stat -c %a b c"),
      await failureOf(() => copy("b", fs.constants.COPYFILE_EXCL)),
    ];
  },
  "a copy that must be a clone": unsupported(() => files.copyFile("/a", "/b", fs.constants.COPYFILE_FICLONE_FORCE)),
  chown: asRoot(async (world) => {
    await shell(world, "mkdir a; touch b c");
    await files.chown(`${world.directory}/a`, 1234, 2345);
    await files.chown(`${world.directory}/b`, 1234, -1);
    await files.chown(`${world.directory}/c`, -1, 2345);
    return await shell(world, "stat -c %u:%g a b c");
  }),
});

const withCallbacks = new Proxy(promises, { get: (_, name) => promisify(Reflect.get(fs, name)) });

export const FS_PROMISES: Snippets = { ...reading(promises), ...writing(promises) };

export const FS: Snippets = {
  ...reading(withCallbacks),
  ...writing(withCallbacks),

  "Stats: dev ino nlink mode uid gid rdev size blksize blocks": async (world) => {
    const file = await fileWith(world, "text");
    const observed = await shell(world, "ln file other; stat -c '%d %i %h 0x%f %u %g 0 %s %o %b' file");
    const stats = pick(await promises.stat(file), ...COUNTS);
    return observed.split(" ").map((number, at) => Number(number) === stats[COUNTS[at] ?? ""]);
  },
  "Stats: atime mtime ctime birthtime atimeMs mtimeMs ctimeMs birthtimeMs": async (world) => {
    const observed = await shell(world, "touch -ad @1000.25 file; touch -md @2000.5 file; stat -c '%Z %W' file");
    const stats = await promises.stat(`${world.directory}/file`);
    const seconds = [stats.ctimeMs, stats.birthtimeMs].map((ms) => Math.floor(ms / 1_000));
    const areDates = [stats.ctime.getTime() - stats.ctimeMs, stats.birthtime.getTime() - stats.birthtimeMs];
    return [
      pick(stats, "atime", "mtime", "atimeMs", "mtimeMs"),
      `${seconds.join(" ")}\n` === observed,
      areDates.map((ms) => Math.abs(ms) < 1),
    ];
  },
  "a mount point has another device than its parent": async () =>
    (await promises.stat("/proc")).dev !== (await promises.stat("/")).dev,
  "Dirent: name parentPath path": async (world) => {
    await fileWith(world, "");
    const [entry] = await promises.readdir(world.directory, { withFileTypes: true });
    // Node.js 24 has dropped `path`, the former name of `parentPath`.
    return [pick(entry, "name", "parentPath"), entry?.path ?? entry?.parentPath];
  },

  "createReadStream: encoding start end highWaterMark flags mode": async (world) => {
    const options = { encoding: "hex", start: 1, end: 5, highWaterMark: 2, flags: "r", mode: 0o600 } as const;
    const stream = fs.createReadStream(await fileWith(world, "0123456789"), options);
    const chunks: unknown[] = [];
    await finished(stream.on("data", (chunk) => chunks.push(chunk)));
    return chunks;
  },
  "ReadStream: bytesRead path pending": async (world) => {
    const stream = fs.createReadStream(await fileWith(world, "text"));
    const before = pick(stream, "bytesRead", "path", "pending");
    await once(stream, "ready");
    return [before, await text(stream), pick(stream, "bytesRead", "pending")];
  },
  "a stream of a missing file": ({ directory }) => failureOf(() => text(fs.createReadStream(`${directory}/missing`))),
  "createWriteStream: encoding flags mode flush highWaterMark": async (world) => {
    const options = { encoding: "hex", flags: "ax", mode: 0o640, flush: true, highWaterMark: 1 } as const;
    const stream = fs.createWriteStream(`${world.directory}/file`, options);
    const hasRoom = stream.write("4142");
    await finished(stream.end("43"));
    return [hasRoom, await shell(world, "cat file; stat -c %a file")];
  },
  "WriteStream: bytesWritten path pending": async ({ directory }) => {
    const stream = fs.createWriteStream(`${directory}/file`);
    const before = pick(stream, "bytesWritten", "path", "pending");
    await finished(stream.end("text"));
    return [before, pick(stream, "bytesWritten", "pending")];
  },
  "createReadStream createWriteStream: autoClose emitClose": async (world) => {
    const file = await fileWith(world, "");
    const outcomes: unknown[] = [];
    for (const options of [{}, { autoClose: false }, { emitClose: false }]) {
      const streams = [fs.createReadStream(file, options).resume(), fs.createWriteStream(file, options).end()];
      await Promise.all(streams.map((stream) => finished(stream)));
      outcomes.push(streams.map((stream) => "autoClose" in options && stream.destroyed));
      for (const stream of streams) stream.destroy();
    }
    return outcomes;
  },
  "createReadStream createWriteStream: signal": async (world) => {
    const [file, signal] = [await fileWith(world, "text"), AbortSignal.abort()];
    return [
      await failureOf(() => finished(fs.createReadStream(file, { signal }))),
      await failureOf(() => finished(fs.createWriteStream(file, { signal }))),
    ];
  },
  "a write stream whose file is renamed": unsupported((world) => writeAround(world, "mv file old")),
  "a write stream whose file is replaced": unsupported((world) => writeAround(world, "mv file old; : >file")),
  "a write stream whose file another program appends to": (world) => writeAround(world, "printf x >>file"),
  "a path that goes back from a name": unsupported(({ directory }) => promises.stat(`${directory}/link/../file`)),
  "a file with a final slash": unsupported(async (world) => promises.unlink(`${await fileWith(world, "")}/`)),
  "a new name with a final slash": unsupported(async (world) =>
    promises.rename(await fileWith(world, ""), `${world.directory}/new/`),
  ),
  "a final slash asks for a directory": async (world) => {
    const [file, directory] = [`${await fileWith(world, "")}/`, `${world.directory}/new/`];
    await promises.mkdir(directory);
    const outcomes: unknown[] = [];
    for (const path of [file, directory, `${world.directory}/missing/`]) {
      outcomes.push(await failureOf(() => promises.stat(path)));
      outcomes.push(await failureOf(() => promises.chmod(path, 0o700)));
      outcomes.push(await failureOf(() => promises.rm(path, { recursive: true })));
    }
    return [outcomes, await shell(world, "ls")];
  },
  "createReadStream: fd": unsupported(() => fs.createReadStream("", { fd: 0 })),
  "createWriteStream: fd": unsupported(() => fs.createWriteStream("", { fd: 1 })),
  "createReadStream: fs": unsupported(() => fs.createReadStream("", { fs: { read() {} } })),
  "createWriteStream: fs": unsupported(() => fs.createWriteStream("", { fs: { write() {} } })),
  "createWriteStream: start": unsupported(() => fs.createWriteStream("", { start: 1 })),
};
