// The kinds of event that an alert can select.

/** As named on the command line and in the <select_*> elements. */
export const ALERT_KINDS = ["nodes", "fencing", "resources", "attributes"] as const;
export type AlertKind = (typeof ALERT_KINDS)[number];
