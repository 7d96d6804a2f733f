// The ways in which a cluster of two nodes can fail over, as the setup and a migration offer them.

import { UNFENCED_COMMAND } from "../../model/two-nodes.ts";

/**
 * The three ways in which two nodes fail over, each with its consequence. `how` is for a running cluster, `flags` for
 * `cluster init`.
 */
export const FAILOVER_CHOICES = [
  {
    name: "A fence device",
    consequence:
      "The survivor powers the lost node off, then takes over. Safe for any data. A smart plug is enough (shelly, tasmota).",
    flags: "--two-node",
    how: "systole fence-device create",
  },
  {
    name: "A watchdog with an arbiter",
    consequence:
      "A node that is cut off resets itself, and the other takes over after that time. Safe for any data. The arbiter needs a third machine.",
    flags: "--arbiter URL",
    how: "see docs/operate/watchdog.md",
  },
  {
    name: "The unfenced mode",
    consequence:
      "A node that is alone takes over at once, as with keepalived. In a partition both nodes run the services, so it is only for stateless ones.",
    flags: "--unfenced",
    how: UNFENCED_COMMAND,
  },
] as const;

/** The choice as lines of text, for a cluster that is about to be created or one that runs. */
export function failoverChoiceLines(cluster: "new" | "running"): string[] {
  return [
    "Two nodes fail over only with one of these:",
    ...FAILOVER_CHOICES.flatMap(({ name, consequence, flags, how }) => [
      `  ${name}: ${cluster === "new" ? flags : how}`,
      `    ${consequence}`,
    ]),
  ];
}
