// Finds a member of a clone instance by its configured id.

import type { Resource } from "./state.ts";
import { isClone, topResource } from "./tree.ts";

export function partOfInstance(instance: Resource, id: string): Resource | undefined {
  if (isClone(topResource(instance)) && (id === instance.id || id === instance.configId)) return instance;
  for (const child of instance.children) {
    const found = partOfInstance(child, id);
    if (found !== undefined) return found;
  }
  return undefined;
}
