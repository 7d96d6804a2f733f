// Implements `systole docs`: writes or checks the generated pages of a plugin.

import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pagesOf } from "../../../authoring/docs/pages.ts";
import { describeFile } from "../../../authoring/plugin-file.ts";
import { plural } from "../../../model/values/wording.ts";
import { errorText, refused, SystoleError } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";

export interface DocsFlags {
  readonly out?: string;
  readonly check?: true;
  readonly json?: true;
}

export async function writeDocs(io: CliIo, { out, check, json }: DocsFlags, spec: string): Promise<void> {
  const plugin = await describeFile(spec);
  const directory = out ?? (statSync(spec).isDirectory() ? spec : dirname(spec));
  const pages = [...pagesOf(plugin)].map(([name, text]) => ({ file: join(directory, name), text }));
  const files = pages.map(({ file }) => file);
  const stale = pages.filter(({ file, text }) => readIfPresent(file) !== text).map(({ file }) => file);

  if (check === true) {
    if (stale.length > 0)
      throw refused(
        "docs-stale",
        `${stale.join(" and ")} ${plural(stale.length, "is", "are")} missing or outdated. Write the pages with "systole docs ${spec}${out === undefined ? "" : ` --out ${out}`}".`,
      );
  } else {
    try {
      mkdirSync(directory, { recursive: true });
      for (const { file, text } of pages) writeFileSync(file, text);
    } catch (error) {
      throw new SystoleError(
        "directory-unwritable",
        `The pages cannot be written to ${directory}: ${errorText(error)}.`,
      );
    }
  }

  if (json) io.out(`${JSON.stringify({ ok: true, files })}\n`);
  else io.out(`${files.join(" and ")} ${check === true ? "are up to date" : "are written"}.\n`);
}

function readIfPresent(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}
