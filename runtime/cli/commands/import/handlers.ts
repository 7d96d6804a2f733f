// Implements `systole import`: reads the file, has it converted, and reports the verdict for each line.

import { existsSync } from "node:fs";
import { writing } from "../../../client/errors.ts";
import { type ImportOptions, importText } from "../../../migration/import/convert.ts";
import { decodeFile } from "../../../migration/import/decode.ts";
import { reportLines } from "../../../migration/import/findings.ts";
import { keepalivedMachine } from "../../../migration/import/keepalived/machine.ts";
import type { SourceFile } from "../../../migration/import/keepalived/statements.ts";
import { localHost } from "../../../migration/import/local-host.ts";
import { asLines } from "../../../model/one-line.ts";
import { writeFileAtomic } from "../../../os/atomic-file.ts";
import { invalidData, SystoleError } from "../../../os/errors.ts";
import { readInput } from "../../cib-file.ts";
import type { CliIo } from "../../io.ts";

export interface ImportFlags extends ImportOptions {
  /** The path of the keepalived.conf of each other node, by node name. */
  readonly peer?: ReadonlyMap<string, string>;
  readonly force?: true;
  readonly json?: true;
}

export async function importFile(io: CliIo, options: ImportFlags, file: string): Promise<void> {
  const displayName = file === "-" ? "Standard input" : file;
  const text = decodeFile(await readInput(io, file), displayName);
  const readFile = async (path: string): Promise<string> => decodeFile(await readInput(io, path), path);
  const peers = new Map<string, SourceFile>();
  for (const [node, path] of options.peer ?? []) peers.set(node, { path, text: await readFile(path) });

  const result = await importText(
    text,
    displayName,
    { ...options, peers },
    { ...localHost(), ...keepalivedMachine(readFile) },
  );
  const { kind, findings, gaps, content, summary, steps } = result;
  const report = asLines([`${displayName} is a ${kind}.`, ...reportLines(findings)]);
  if (gaps.length > 0) {
    if (!options.json) io.err(report);
    const what = gaps.length === 1 ? "Something is missing" : `${gaps.length} things are missing`;
    throw invalidData("import-incomplete", `${what}, so nothing was written:`, gaps);
  }

  if (options.out !== undefined) write(options.out, content, options.force === true);
  if (options.json) {
    const where = options.out === undefined ? {} : { out: options.out };
    io.out(`${JSON.stringify({ ok: true, file, kind, ...where, findings, steps, content })}\n`);
    return;
  }

  const next = steps.map((step, at) => `  ${at + 1}. ${step}\n`).join("");
  if (options.out === undefined) {
    io.err(`${report}Next:\n${next}`);
    io.data(content);
  } else io.out(`${report}${options.out} is ${summary}. Next:\n${next}`);
}

function write(out: string, content: string, force: boolean): void {
  if (!force && existsSync(out)) throw new SystoleError("file-exists", `${out} exists. Overwrite it with --force.`);
  writing(out, () => writeFileAtomic(out, content, { mode: 0o644 }));
}
