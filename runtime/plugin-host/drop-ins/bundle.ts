// Bundles a drop-in (a plugin in the node's drop-in directory) by running `systole plugin bundle`. That never blocks
// the node, and gives the same bytes as `plugin add` and `plugin sign`.

import { createHash } from "node:crypto";
import { copyFile, mkdir, readdir, readFile, rm, stat } from "node:fs/promises";
import { basename, join, relative } from "node:path";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { given } from "../../kernel/objects.ts";
import { errorText } from "../../os/errors.ts";
import { runTool } from "../../os/programs/run.ts";
import { markClosed } from "../package/known-closed.ts";
import { ownershipProblem } from "../package/ownership.ts";
import { FROM_SOURCE, releaseFile } from "../package/release-file.ts";
import { signatureFile } from "./scan.ts";

/** Bundling takes seconds. This only ends a process that hangs. */
const BUNDLE_TIMEOUT_MS = 120_000;
/** Limits for one drop-in, including its node_modules. */
const MAX_FILES = 100_000;
const MAX_FILE_BYTES = 64 * 1024 * 1024;
const MAX_SIGNATURE_FILE_BYTES = 4_096;
const MAX_SIGNATURES = 16;
/** Files that can go into a bundle. */
const INPUT = /\.([cm]?[jt]s|json|tgz|tar\.gz)$|^deno\.jsonc$/;

/** A drop-in as `plugin add` would have prepared it. */
export interface DropInBundle {
  readonly bytes: Uint8Array;
  /**
   * For the lock: its name and the digest of its files. Unlike the bundle's digest, this is the same in every release.
   */
  readonly source: string;
  readonly version?: string;
  readonly signatures: readonly string[];
}

export class DropInRefusal extends Error {
  override readonly name = "DropInRefusal";
  /** A retry may succeed, even without a change that a scan would see. */
  readonly isTransient: boolean;

  constructor(message: string, isTransient = false) {
    super(message);
    this.isTransient = isTransient;
  }
}

/**
 * Bundles the drop-in at `path`. `scratch` is a directory of the node that is created and removed here. Rejects with
 * DropInRefusal, or an error of the system.
 */
export async function bundleDropIn(path: string, scratch: string, signal: AbortSignal): Promise<DropInBundle> {
  const digest = await digestOfFiles(path, signal);
  const beside = await readSignatures(signatureFile(path));
  await rm(scratch, { recursive: true, force: true });
  await mkdir(join(scratch, "alone"), { recursive: true, mode: 0o700 });

  try {
    // A file is bundled apart from its neighbours, which are other plugins.
    const input = (await stat(path)).isDirectory() ? path : join(scratch, "alone", basename(path));
    if (input !== path) await copyFile(path, input);
    const output = join(scratch, "bundle.mjs");
    const response = await runBundler(input, output, signal);
    if ("error" in response) throw new DropInRefusal(response.error.message.replaceAll(input, path));

    const bytes = await readFile(output);
    // The bundler has just checked the imports of these bytes (package/closed.ts), and no other user can write here.
    markClosed(bytes);
    const source = `${basename(path)} (drop-in ${digest})`;
    const signatures = [...new Set([...beside, ...(response.signatures ?? [])])].slice(0, MAX_SIGNATURES);
    return { bytes, source, signatures, ...given({ version: response.version }) };
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/**
 * Hashes the files of a drop-in, and refuses those that other users can change. Links are left out, because the bundler
 * follows none that leads outside.
 */
async function digestOfFiles(top: string, signal: AbortSignal): Promise<string> {
  const hash = createHash("sha256");
  const paths = [top];
  for (const path of paths) {
    signal.throwIfAborted();
    const facts = await stat(path);
    const problem = ownershipProblem(path, facts);
    // For an inner file the refusal is transient, because a scan may not see its correction, as in node_modules.
    if (problem !== undefined) throw new DropInRefusal(`Other users can modify it: ${problem}.`, path !== top);
    if (facts.isDirectory()) {
      const inner = await readdir(path, { withFileTypes: true });
      const taken = inner.filter((one) =>
        one.isFile() ? INPUT.test(one.name) : one.isDirectory() && one.name !== ".git",
      );
      for (const name of taken.map((one) => one.name).sort()) paths.push(join(path, name));
      if (paths.length > MAX_FILES) throw new DropInRefusal(`It has more than ${MAX_FILES} files.`);
    } else {
      if (facts.size > MAX_FILE_BYTES) throw new DropInRefusal(`${path} has more than ${MAX_FILE_BYTES} bytes.`);
      // WebCrypto hashes off the main thread.
      const content = await crypto.subtle.digest("SHA-256", await readFile(path));
      hash.update(`${relative(top, path)}\0`).update(new Uint8Array(content));
    }
  }
  return hash.digest("hex").slice(0, 32);
}

/** One signature a line, as `systole plugin sign` writes it. */
async function readSignatures(file: string): Promise<string[]> {
  const facts = await stat(file).catch(() => undefined);
  if (facts === undefined) return [];
  const text = facts.isFile() && facts.size <= MAX_SIGNATURE_FILE_BYTES ? await readFile(file, "latin1") : "";
  const lines = text.trim().split(/\s+/);
  if (lines.length <= MAX_SIGNATURES && lines.every((line) => /^[A-Za-z0-9+/]{86}==$/.test(line))) return lines;
  throw new DropInRefusal(`${file} is not a signature as "systole plugin sign" writes it.`);
}

const resultSchema = Type.Union([
  Type.Object({
    ok: Type.Literal(true),
    version: Type.Optional(Type.String()),
    signatures: Type.Optional(Type.Array(Type.String())),
  }),
  Type.Object({ error: Type.Object({ message: Type.String() }) }),
]);

async function runBundler(
  input: string,
  output: string,
  signal: AbortSignal,
): Promise<Type.Static<typeof resultSchema>> {
  const loader = FROM_SOURCE ? ["--import", import.meta.resolve("tsx")] : [];
  const args = [
    ...loader,
    releaseFile("runtime/cli/main.ts", "systole.mjs"),
    "plugin",
    "bundle",
    input,
    output,
    "--no-workspace",
    "--json",
  ];

  const ran = runTool([process.execPath, ...args], { timeoutMs: BUNDLE_TIMEOUT_MS, allowFailure: true }, { signal });
  const { stdout, stderr } = await ran.catch((error) => ({ stdout: "", stderr: errorText(error) }));

  const response: unknown = stdout.endsWith("}\n") ? JSON.parse(stdout) : undefined;
  if (Compile(resultSchema).Check(response)) return response;
  throw new DropInRefusal(`The bundler failed: ${stderr.trim().slice(0, 300) || "it has printed no result"}.`, true);
}
