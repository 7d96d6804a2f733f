// The flags with which the package starts a node or a remote node's daemon.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const script = readFileSync(new URL("../../runtime/packaging/debian/systole", import.meta.url), "utf8");
const flags = /flags="(.+)"/.exec(script)?.[1]?.split(" ") ?? assert.fail("the package's script has its flags");

/** They suit only the release of Node.js that the package ships. */
export function nodeFlags(version = process.version): readonly string[] {
  return version.startsWith("v24.") ? flags : [];
}
