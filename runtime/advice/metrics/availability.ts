// The metrics of the availability record. They are the same on every node, and survive restarts.

import { baseId } from "../../model/cib/resources.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { type AvailabilityRecord, WINDOW_DAYS } from "../../model/records/availability/record.ts";
import { configuredIn } from "../../model/records/availability/wanted.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { groupAvailabilityOf } from "../history/availability/groups.ts";
import { availabilityOf, type ServiceAvailability } from "../history/availability/totals.ts";

const KINDS = ["planned", "unplanned"] as const;

export function availabilityMetrics(record: AvailabilityRecord, { cib, epochMs }: StatusReport) {
  const places = resourcePlaces(cib);
  const configured = configuredIn(cib);
  const windows = WINDOW_DAYS.map((days) => {
    const period = { sinceEpochMs: epochMs - days * 86_400_000, untilEpochMs: epochMs };
    const primitives = availabilityOf(record, period).filter(({ id }) => places.has(baseId(id)));
    return { window: `${days}d`, services: [...primitives, ...groupAvailabilityOf(record, configured, period)] };
  });
  const each = (samples: (service: ServiceAvailability) => { labels?: object; value: number }[]) =>
    windows.flatMap(({ window, services }) =>
      services.flatMap((one) =>
        samples(one).map(({ labels, value }) => ({ labels: { resource: one.id, window, ...labels }, value })),
      ),
    );

  return [
    {
      name: "systole_service_down",
      help: "1 while the service is down, by planned or unplanned.",
      samples: (windows[0]?.services ?? []).flatMap(({ id, state }) =>
        KINDS.map((kind) => ({ labels: { resource: id, kind }, value: state === kind })),
      ),
    },
    {
      name: "systole_service_downtime_seconds",
      help: "Upper bound of the service's downtime in the window, by planned or unplanned.",
      samples: each((service) => KINDS.map((kind) => ({ labels: { kind }, value: service[kind].maxMs / 1_000 }))),
    },
    {
      name: "systole_service_availability_ratio",
      help: "The share of the window without unplanned downtime. The true value lies between the two bounds.",
      samples: each(({ availability }) =>
        Object.entries(availability).map(([bound, value]) => ({ labels: { bound }, value })),
      ),
    },
  ].map((metric) => ({ ...metric, type: "gauge" as const }));
}
