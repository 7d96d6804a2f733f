// Reads a plugin's manifest (its definition as data) by running it once in the sandbox without permissions, and with
// bubblewrap (`wall`) where that works. A plugin with full trust runs unconfined.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { given } from "../../kernel/objects.ts";
import type { Evaluate, PluginSource } from "../catalogue/loader.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { PluginProcess } from "./plugin-process.ts";
import { findDeno, guestProgram, NOBODY } from "./program.ts";
import { trustedProgram } from "./trusted-program.ts";

/** Rejects with PluginError. No process is left running. */
export const describeInSandbox: Evaluate = async ({ shown, text, module, fullTrust }: PluginSource) => {
  const directory = await mkdtemp(join(tmpdir(), "systole-look-"));
  const deno = findDeno();
  const pluginProcess = new PluginProcess(shown, text, {
    program: (heapMiB) =>
      fullTrust
        ? trustedProgram(module, heapMiB)
        : guestProgram(deno, { uid: NOBODY, gid: NOBODY, heapMiB, wall: true }),
    ...given({ fullTrust }),
    directory,
    startTurn: (start) => start(),
    log: () => undefined,
    onEnded: () => undefined,
  });
  try {
    const manifest: Manifest = await pluginProcess.describe();
    return { manifest, trust: fullTrust ? "full trust" : deno === undefined ? "not sandboxed" : "sandboxed" };
  } finally {
    await pluginProcess.close();
    await rm(directory, { recursive: true, force: true });
  }
};
