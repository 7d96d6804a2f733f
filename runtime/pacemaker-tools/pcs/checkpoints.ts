// The checkpoints of pcs. Checkpoint N is the configuration after change N of the history, which the node redacts for
// read-only users.

import { join } from "node:path";
import { readDocument, readHistory } from "../../client/cib/history.ts";
import { queryCib, type Session } from "../../client/session.ts";
import { localText } from "../../formats/status/results.ts";
import { type Element, element, withChildren } from "../../kernel/cib/element.ts";
import { configurationOf } from "../../kernel/cib/rebase.ts";
import { configuredNodes, filterChildren } from "../../model/cib/sections.ts";
import { carryOut } from "../cib/commands.ts";
import { replace } from "../cib/operations.ts";
import { updateSection, withClusterProperties, withFrontEndDeviceTypes, withoutRecords } from "../cib/presentation.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";

export async function listCheckpoints(context: ToolContext): Promise<void> {
  const changes = await readHistory(await context.process().session());
  if (changes.length === 0) context.printError("No checkpoints available\n");

  for (const { number, epochMs } of changes)
    context.print(`checkpoint ${number}: date ${localText(new Date(epochMs))}\n`);
}

/** Writes each checkpoint to cib-N.raw, for pcs to display. */
export async function saveCheckpoints(context: ToolContext, directory: string, names: readonly string[]) {
  const { session, writeFile } = context.process();
  for (const name of names) {
    const checkpoint = await readCheckpoint(await session(), name);
    writeFile(join(directory, `cib-${name}.raw`), indentedXml(checkpoint));
  }
}

/** Restores a checkpoint as `cibadmin --replace` would, so the cluster's records and the agents' values are kept. */
export async function restoreCheckpoint(context: ToolContext, name: string): Promise<void> {
  const checkpoint = await readCheckpoint(await context.process().session(), name);
  const target = { scope: ["configuration"], select: undefined };

  await carryOut(context, `pcs config checkpoint restore ${name}`, {
    kind: "replace",
    transform: (cib) => replace(cib, configurationOf(withoutRemovedNodes(checkpoint, cib)), target),
    origin: { cib: checkpoint, isWhole: false, isPiped: false },
    force: false,
  });
}

/** Reads a checkpoint, or for "live" the current configuration, in the form that cibadmin shows. */
async function readCheckpoint(session: Session, name: string): Promise<Element> {
  if (!/^(\d{1,15}|live)$/.test(name))
    throw new ToolError("usage", `"${name}" is not the number of a checkpoint. "pcs config checkpoint" lists them.`);

  const stored = name === "live" ? (await queryCib(session)).cib : await readDocument(session, Number(name));
  const whole = withChildren(stored, [configurationOf(stored), element("status")]);
  return withFrontEndDeviceTypes(withoutRecords(withClusterProperties(whole, session.hello.cluster)));
}

/** Drops the members that were removed since the checkpoint. If they were listed again, they would count as lost. */
function withoutRemovedNodes(checkpoint: Element, present: Element): Element {
  const ids = new Set(configuredNodes(present).map(({ attributes }) => attributes["id"]));
  return updateSection(checkpoint, "nodes", (nodes) =>
    filterChildren(nodes, ({ attributes }) => attributes["type"] === "remote" || ids.has(attributes["id"])),
  );
}
