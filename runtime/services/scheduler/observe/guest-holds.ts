// A virtual machine or container must keep running while its guest node runs services that the cluster must not stop.
// model/cib/guest-holds.ts has that rule, and this file applies it to the observed instances.

import { memoize } from "../../../kernel/objects.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { type Departure, type GuestHold, guestHolds } from "../../../model/cib/guest-holds.ts";
import { activeResources } from "../../controller/status/history.ts";
import type { Definitions } from "../define/definitions.ts";
import type { Instance, Node } from "./state.ts";

const holdsIn = memoize(({ cib, ruleInput }: Definitions) => {
  const configuration = configurationAt(cib, ruleInput);
  const holds = (departure: Departure) =>
    guestHolds(cib, configuration, departure, (guest) => activeResources(cib, guest));
  return { staying: holds("staying"), leaving: holds("leaving"), left: holds("left") };
});

/** The guest for which the instance has to keep running on the node. */
export function guestHoldOn(definitions: Definitions, { id }: Instance, node: Node): GuestHold | undefined {
  const { staying, leaving, left } = holdsIn(definitions);
  if (node.kind === "member" && node.presence === "offline") return left.get(id);
  return (node.leaving ? leaving : staying).get(id);
}
