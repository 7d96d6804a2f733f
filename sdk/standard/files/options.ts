// The option tables of `node:fs`.

import type * as fs from "node:fs";
import type * as promises from "node:fs/promises";
import { type OptionTable, refused } from "../options.ts";

const READ_FLAGS = refused("Create or empty the file with writeFile.", ["r", "rs", "r+", "rs+", 0]);
const BY_PATH = refused("Name the file by its path.");

export const READ_FILE: OptionTable<Parameters<typeof promises.readFile>[1]> = {
  encoding: "supported",
  flag: READ_FLAGS,
  signal: "supported",
};

export const WRITE_FILE: OptionTable<fs.WriteFileOptions> = {
  encoding: "supported",
  flag: "supported",
  flush: "supported",
  mode: "supported",
  signal: "supported",
};

export const REMOVE: OptionTable<fs.RmOptions> = {
  force: "supported",
  recursive: "supported",
  maxRetries: "supported",
  retryDelay: "supported",
};

const STREAM = {
  encoding: "supported",
  mode: "supported",
  signal: "supported",
  highWaterMark: "supported",
  autoClose: "supported",
  emitClose: "supported",
  start: "supported",
  fd: BY_PATH,
  fs: refused("Extend a class of node:stream."),
} as const;

export const READ_STREAM: OptionTable<Parameters<typeof fs.createReadStream>[1]> = {
  ...STREAM,
  flags: READ_FLAGS,
  end: "supported",
};

export const WRITE_STREAM: OptionTable<Parameters<typeof fs.createWriteStream>[1]> = {
  ...STREAM,
  flags: "supported",
  flush: "supported",
  start: refused("Write the whole file."),
};
