// Finds the files of resources that a person has changed on a node. The next start there replaces them.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { commandLine } from "../../model/command-line.ts";
import { ownedFiles } from "../../model/files/configured.ts";
import { preflightOf } from "../../model/records/preflight.ts";
import type { Fault } from "../../model/status/readiness-schema.ts";

export function editedFileFaults(cib: Element, node: string, moment: Moment): Fault[] {
  return [...new Set(ownedFiles(cib).map(({ resource }) => resource))].flatMap((id) =>
    (preflightOf(cib, id, node, moment).editedFiles ?? []).map((path) => ({
      code: "file-edited",
      node,
      text: `${path} of ${id} was changed by hand on ${node}. The next start there replaces it. To adopt it, run this on ${node}.`,
      command: commandLine("file", "set", id, path),
    })),
  );
}
