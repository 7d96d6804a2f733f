// The version of this program. Its source is package.json; the build adds the commit
// (runtime/packaging/build/version.mjs).

import { readFileSync } from "node:fs";

let cachedVersion: string | undefined;

function readVersion(): string {
  const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
  if (!import.meta.url.endsWith(".ts")) return read("./version").trim();

  const manifest: { readonly version: string } = JSON.parse(read("../../package.json"));
  return manifest.version;
}

/**
 * The version with the commit as SemVer build metadata, such as "1.2.3+1a2b3c4". The version is read once, so a node
 * keeps it when another build is installed.
 */
export function buildVersion(): string {
  cachedVersion ??= readVersion();
  return cachedVersion;
}

/** Without the commit, such as "1.2.3". */
export function releaseVersion(version = buildVersion()): string {
  return version.replace(/\+.*/, "");
}

/** Two commits of the same release have no order. */
export function isLaterRelease(version: string, other: string): boolean {
  return releaseVersion(version).localeCompare(releaseVersion(other), "en", { numeric: true }) > 0;
}
