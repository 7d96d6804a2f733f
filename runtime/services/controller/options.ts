// The cluster options that the controller itself obeys.

import type { Element } from "../../kernel/cib/element.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import { type Properties, propertiesOf } from "../../model/cib/properties.ts";

export type ControllerOptions = Pick<
  Properties,
  "recheckIntervalMs" | "deadtimeMs" | "shutdownEscalationMs" | "fencingEnabled"
>;

export function controllerOptions(cib: Element, moment = lastWritten(cib)): ControllerOptions {
  const { recheckIntervalMs, deadtimeMs, shutdownEscalationMs, fencingEnabled } = propertiesOf(cib, moment);
  return { recheckIntervalMs, deadtimeMs, shutdownEscalationMs, fencingEnabled };
}
