// Decides whether the coordinator may start and promote resources.

import { UNFENCED_FEATURE_LEVEL } from "../../kernel/quorum/unfenced.ts";
import { isUnfenced } from "../../model/cib/unfenced-mode.ts";
import { isTrue } from "../../model/values/text.ts";
import type { ControllerContext } from "./effects.ts";

/** In the unfenced mode, a view that counts as quorate waits for no fence. */
export function mayActivate({ primary, config, featureLevelOf, writer: { working } }: ControllerContext): boolean {
  if (primary) return true;
  const hasOlder = config.nodes.some(({ id }) => featureLevelOf(id) > 0 && featureLevelOf(id) < UNFENCED_FEATURE_LEVEL);
  return isUnfenced(working) && isTrue(working.attributes["have-quorum"]) && !hasOlder;
}
