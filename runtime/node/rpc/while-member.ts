// Ends the wait for a long call when its member is evicted.

import type { NodeId } from "../../kernel/membership/view.ts";
import type { NodeHost } from "../node-host.ts";

export function whileMember<Result>(
  host: Pick<NodeHost, "rpc" | "events">,
  id: NodeId,
  call: Promise<Result | undefined>,
) {
  return new Promise<Result | undefined>((resolve, reject) => {
    const stopListening = host.events.listen({ changed: () => host.rpc.members.includes(id) || resolve(undefined) });
    call.then(resolve, reject).finally(stopListening);
  });
}
