// Gives a monitor the parameters and agent that the service was started with. A probe is reported with them: it replaces the history, so the scheduler would
// otherwise miss a change that needs a restart or reload. A recurring monitor runs with them: an unmanaged service is not restarted after a change.

import type { Outdated } from "../calls.ts";
import type { Operation } from "../messages.ts";

/** Parameters in `ofOperations` differ between start and monitor anyway, so they keep the monitor's values. */
export function monitorAsStarted(monitor: Operation, start: Outdated, ofOperations?: ReadonlySet<string>): Operation {
  const parameters = Object.fromEntries([
    ...Object.entries(start.parameters).filter(([name]) => !ofOperations?.has(name)),
    ...Object.entries(monitor.parameters).filter(([name]) => ofOperations?.has(name)),
  ]);
  return { ...monitor, resource: start.resource ?? monitor.resource, parameters };
}
