// The metrics of the availability record. They are the same on every node, and survive restarts.

import { baseId } from "../../model/cib/resources.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { type AvailabilityRecord, WINDOW_DAYS } from "../../model/records/availability/record.ts";
import { configuredIn } from "../../model/records/availability/wanted.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { groupAvailabilityOf } from "../history/availability/groups.ts";
import { availabilityOf, type Interval, type ServiceAvailability } from "../history/availability/totals.ts";

const KINDS = ["planned", "unplanned"] as const;

/** Groups have metrics of their own, so that a sum over one metric counts no outage twice. */
const SUBJECTS = {
  service: {
    label: "resource",
    down: "systole_service_down",
    downtime: "systole_service_downtime_seconds",
    ratio: "systole_service_availability_ratio",
  },
  group: {
    label: "group",
    down: "systole_group_down",
    downtime: "systole_group_downtime_seconds",
    ratio: "systole_group_availability_ratio",
  },
} as const;

export function availabilityMetrics(record: AvailabilityRecord, { cib, epochMs }: StatusReport) {
  const places = resourcePlaces(cib);
  const configured = configuredIn(cib);
  const isConfigured = ({ id }: ServiceAvailability): boolean => places.has(baseId(id));

  return [
    ...metricsOf("service", epochMs, (period) => availabilityOf(record, period).filter(isConfigured)),
    ...metricsOf("group", epochMs, (period) => groupAvailabilityOf(record, configured, period)),
  ];
}

function metricsOf(
  subject: keyof typeof SUBJECTS,
  epochMs: number,
  servicesIn: (period: Interval) => readonly ServiceAvailability[],
) {
  const { label, down, downtime, ratio } = SUBJECTS[subject];
  const windows = WINDOW_DAYS.map((days) => ({
    window: `${days}d`,
    services: servicesIn({ sinceEpochMs: epochMs - days * 86_400_000, untilEpochMs: epochMs }),
  }));
  const each = (samples: (service: ServiceAvailability) => { labels?: object; value: number }[]) =>
    windows.flatMap(({ window, services }) =>
      services.flatMap((service) =>
        samples(service).map(({ labels, value }) => ({ labels: { [label]: service.id, window, ...labels }, value })),
      ),
    );

  return [
    {
      name: down,
      help: `1 while the ${subject} is down, by planned or unplanned.`,
      samples: (windows[0]?.services ?? []).flatMap(({ id, state }) =>
        KINDS.map((kind) => ({ labels: { [label]: id, kind }, value: state === kind })),
      ),
    },
    {
      name: downtime,
      help: `Upper bound of the ${subject}'s downtime in the window, by planned or unplanned.`,
      samples: each((service) => KINDS.map((kind) => ({ labels: { kind }, value: service[kind].maxMs / 1_000 }))),
    },
    {
      name: ratio,
      help: "The share of the window without unplanned downtime. The true value lies between the two bounds.",
      samples: each(({ availability }) =>
        Object.entries(availability).map(([bound, value]) => ({ labels: { bound }, value })),
      ),
    },
  ].map((metric) => ({ ...metric, type: "gauge" as const }));
}
