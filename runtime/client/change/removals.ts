// Refuses to remove a resource that an offline node has left running. Nothing can stop it there, so under a new id the service would run twice.

import type { Element } from "../../kernel/cib/element.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { refused } from "../../os/errors.ts";
import { leftOffline, leftRunningText } from "../left-running.ts";

/**
 * Returns the warning for a forced removal. `force` is undefined if the operation has no such option.
 * @throws SystoleError `unmanaged`
 */
export function checkRemovals(before: Element, after: Element, force: boolean | undefined): string[] {
  const isRemoved = (id: string): boolean => resourcePlaces(before).has(id) && !resourcePlaces(after).has(id);
  const removed = leftOffline(before)
    .map((left) => ({ ...left, resources: left.resources.filter(isRemoved) }))
    .filter(({ resources }) => resources.length > 0);
  if (removed.length === 0) return [];
  const services = leftRunningText(removed);
  const risk = "A removed service is stopped only when its node returns, so a renamed one runs twice until then.";
  if (force) return [`Still running: ${services}. ${risk}`];
  const nodes = removed.map(({ node }) => node).join(" and ");
  const remedy = `Start ${nodes} first${force === undefined ? "" : ", or apply the change with --force"}.`;
  throw refused(
    "unmanaged",
    `Nothing was changed: this removes services that were left running: ${services}. ${risk} ${remedy}`,
  );
}
