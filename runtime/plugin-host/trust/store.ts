// Content-addressed store of a node's plugin bundles. Every read verifies the digest.

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import { digestOf } from "../package/digest.ts";
import { MAX_BUNDLE_BYTES } from "../package/limits.ts";
import { PluginError } from "../plugin-error.ts";

/** How many of the newest unreferenced bundles are kept, in case they are needed again. */
const KEPT_UNREFERENCED = 8;

export interface BundleStore {
  pathOf(sha512: string): string;
  /** Undefined if the bundle is missing or corrupt. Throws PluginError `plugin-unreadable` on a disk error. */
  read(sha512: string): Uint8Array | undefined;
  /** Stores a bundle, and returns its digest. Throws PluginError `plugin-unreadable`. */
  write(bytes: Uint8Array): string;
  /** Removes unreferenced bundles, except the newest few. */
  prune(named: ReadonlySet<string>): void;
}

function fileName(sha512: string): string {
  return `${Buffer.from(sha512.slice("sha512-".length), "base64").toString("hex")}.mjs`;
}

export function bundleDirectory(stateDirectory: string): string {
  return join(stateDirectory, "plugins", "agreed");
}

export function openBundleStore(directory: string): BundleStore {
  const pathOf = (sha512: string): string => join(directory, fileName(sha512));

  return {
    pathOf,
    read(sha512) {
      const file = pathOf(sha512);
      try {
        const { size } = statSync(file);
        if (size > MAX_BUNDLE_BYTES) return undefined;
        const bytes = Uint8Array.from(readFileSync(file));
        return digestOf(bytes) === sha512 ? bytes : undefined;
      } catch (error) {
        if (systemCode(error) === "ENOENT") return undefined;
        throw new PluginError("plugin-unreadable", `The bundle ${file} cannot be read: ${errorText(error)}.`);
      }
    },

    write(bytes) {
      const sha512 = digestOf(bytes);
      try {
        mkdirSync(directory, { recursive: true, mode: 0o700 });
        writeFileAtomic(pathOf(sha512), bytes, { mode: 0o600, durable: true, concurrent: true });
      } catch (error) {
        throw new PluginError("plugin-unreadable", `A bundle cannot be written to ${directory}: ${errorText(error)}.`);
      }
      return sha512;
    },

    prune(named) {
      const wanted = new Set([...named].map(fileName));
      try {
        const others = readdirSync(directory)
          .filter((file) => !wanted.has(file))
          .map((file) => ({ file, changedMs: statSync(join(directory, file)).mtimeMs }))
          .sort((a, b) => b.changedMs - a.changedMs);
        for (const { file } of others.slice(KEPT_UNREFERENCED)) rmSync(join(directory, file), { force: true });
      } catch (error) {
        // Only disk space is lost, until the next attempt.
        if (systemCode(error) !== "ENOENT")
          throw new PluginError("plugin-unreadable", `${directory}: ${errorText(error)}.`);
      }
    },
  };
}
