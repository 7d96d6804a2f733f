// What the import of a keepalived.conf reads from this machine: included files, and users.

import { readdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { errorText, SystoleError, systemCode } from "../../../os/errors.ts";
import { findUser } from "../../../os/system-names.ts";
import type { KeepalivedMachine } from "./keepalived.ts";

/** A shell pattern for the name of a file. Wildcards do not match a leading dot. */
function namePattern(pattern: string): RegExp {
  const source = pattern.replace(/\[!?[\w.-]+\]|[^\w]/g, (part) => {
    if (part.length > 1) return part.replace("[!", "[^");
    return part === "*" ? ".*" : part === "?" ? "." : `\\${part}`;
  });
  try {
    return new RegExp(`^${pattern.startsWith(".") ? "" : "(?!\\.)"}${source}$`, "s");
  } catch {
    // A range that ends before it begins matches nothing.
    return /(?!)/;
  }
}

export function keepalivedMachine(readText: (path: string) => Promise<string>): KeepalivedMachine {
  return {
    hasUser: async (name) => (await findUser(name)) !== undefined,
    async matchingFiles(pattern) {
      const directory = dirname(pattern);
      const matcher = namePattern(basename(pattern));
      const entries = await readdir(directory, { withFileTypes: true }).catch((error: unknown) => {
        if (systemCode(error) === "ENOENT") return [];
        throw new SystoleError("file-unreadable", `${directory} cannot be read: ${errorText(error)}.`);
      });

      const names = entries.filter((entry) => !entry.isDirectory() && matcher.test(entry.name)).map(({ name }) => name);
      const paths = names.sort().map((name) => join(directory, name));
      const files = [];
      for (const path of paths) files.push({ path, text: await readText(path) });
      return files;
    },
  };
}
