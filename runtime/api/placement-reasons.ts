// Builds the response to `why` from an explained plan.

import { given } from "../kernel/objects.ts";
import { didYouMean } from "../model/nearest.ts";
import type { ApiResult } from "../protocol/control/schema.ts";
import type { Placement } from "../services/scheduler/mod.ts";

export function placementsOf(
  resource: string,
  all: readonly Placement[],
): ApiResult<"why">["placements"] | { readonly refused: string } {
  const wanted = all.filter(
    (placement) => placement.resource === resource || placement.resource.startsWith(`${resource}:`),
  );
  if (wanted.length === 0) {
    const names = all.map((placement) => placement.resource);
    return { refused: `There is no resource "${resource}".${didYouMean(resource, names)}` };
  }
  return wanted.map(({ resource, node, role, activeOn, causes }) => ({
    resource,
    ...given({ node }),
    role,
    activeOn,
    causes: causes.map(({ code, text }) => ({ code, text })),
  }));
}
