// Finds the operation histories that a user with ACLs must be able to read. Without its history, a resource that runs
// looks stopped in the status.

import { type Element, sameElement } from "../../kernel/cib/element.ts";
import { configurationAt } from "../cib/configuration.ts";
import { idOf } from "../cib/elements.ts";
import { implyingBundle } from "../cib/implicit-resources.ts";
import { lastWritten } from "../cib/moment.ts";
import { remoteNodes } from "../cib/remote-nodes.ts";
import { baseId, type ConfiguredResource } from "../cib/resources.ts";
import { nodeState, nodeStates } from "../cib/status-section.ts";
import { tagsOf } from "../edits/tag.ts";
import { historiesOf } from "../history/entries.ts";
import { primitivesById } from "../records/preflight.ts";

function primitivesIn(cib: Element): ReadonlyMap<string, ConfiguredResource> {
  return primitivesById(configurationAt(cib, lastWritten(cib)));
}

/** The containers, addresses and connections that the resources of a tag imply. No XPath can derive their ids. */
export function impliedByTag(cib: Element, tag: string): string[] {
  const members = tagsOf(cib).get(tag) ?? [];
  const isOwn = (resource: ConfiguredResource | undefined): boolean =>
    resource !== undefined && (members.includes(resource.id) || isOwn(resource.parent));

  const primitives = primitivesIn(cib);
  const implied = [...primitives.values()].filter((one) => isOwn(implyingBundle(one)));
  const guests = [...remoteNodes(cib).values()].filter(({ host }) => host !== undefined && isOwn(primitives.get(host)));
  return [...implied.map(({ id }) => id), ...guests.map(({ name }) => name)];
}

/** The first resource that the view shows without all of its history. */
export function withHiddenHistory(whole: Element, view: Element): string | undefined {
  const primitives = primitivesIn(view);
  const remotes = remoteNodes(view);

  for (const state of nodeStates(whole)) {
    const shownState = nodeState(view, idOf(state));
    const shown = new Map(historiesOf(shownState).map((history) => [idOf(history), history]));
    for (const history of historiesOf(state)) {
      const id = baseId(idOf(history));
      const visible = shown.get(idOf(history));
      const isComplete = visible !== undefined && sameElement(visible, history);
      if (!isComplete && (primitives.has(id) || remotes.has(id))) return id;
    }
  }
  return undefined;
}
