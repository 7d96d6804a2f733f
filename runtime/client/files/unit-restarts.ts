// Lets a preview know which new files a unit reads only at its start. The node records that in the history, but only
// for a unit that has files already.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { baseId, readPrimitive } from "../../model/cib/resources.ts";
import { historyPlaces } from "../../model/cib/status-section.ts";
import { changedFiles, ownedFiles } from "../../model/files/configured.ts";
import { unitOfResource } from "../../model/unit-dependencies.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { CibPair } from "../change/types.ts";
import type { Session } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

const RESTART_NAMES = "op-force-restart";

async function editsFor(session: Session, cib: Element, resource: string): Promise<CibEdit[]> {
  const configuration = configurationAt(cib, momentNow());
  const primitive = readPrimitive(configuration, resource);
  const unit = primitive && unitOfResource(primitive, configuration);
  if (!unit) return [];

  const request = { unit, resource, listsRestartFiles: true };
  const { nodes } = await session.call("unit-inspect", request, { timeoutMs: QUERY_TIMEOUT_MS }).catch((error) => {
    // The change itself is refused then.
    if (!(error instanceof SystoleError)) throw error;
    return { nodes: [] };
  });

  const places = historyPlaces(cib).filter(({ history }) => baseId(idOf(history)) === resource);
  return places.flatMap(({ nodeName, history, path }) => {
    const names = nodes.find(({ node }) => node === nodeName)?.restartFiles ?? [];
    return history.children.flatMap((entry): CibEdit[] => {
      const listed = entry.attributes[RESTART_NAMES];
      const attributes = { [RESTART_NAMES]: `${listed}${names.join(" ")} ` };
      return listed === undefined ? [] : [{ edit: "set", path: [...path, stepOf(entry)], attributes }];
    });
  });
}

/** `after`, with a history from which the scheduler tells a restart from a reload. */
export async function withUnitRestarts(session: Session, { before, after }: CibPair): Promise<Element> {
  const owners = new Set(ownedFiles(before).map(({ resource }) => resource));
  const first = new Set(changedFiles(before, after).flatMap(({ resource }) => (owners.has(resource) ? [] : resource)));
  const edits = await Promise.all([...first].map((resource) => editsFor(session, after, resource)));
  const edited = applyEdits(after, edits.flat());
  return edited.ok ? edited.cib : after;
}
