// Lists where Systole behaves unlike Pacemaker, for the differences that apply to this cluster.
// docs/reference/pacemaker-differences.md has them all.

import { settingsWithoutEffect } from "../../../advice/checks/configuration/unused.ts";
import { someNames } from "../../../advice/forecast/wording.ts";
import { childrenNamed } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { propertiesOf } from "../../../model/cib/properties.ts";
import type { ConfiguredResource } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { isTrue } from "../../../model/values/text.ts";
import { WATCHDOG } from "../../../model/watchdog.ts";
import { wholeNumber } from "../../import/corosync-settings.ts";
import { CONSENSUS_PER_TOKEN } from "../../import/corosync-transport.ts";
import { configuredPrimitives, isFenceDevice } from "../source/primitives.ts";
import { difference, type MigrationNote } from "../types.ts";
import type { FailoverInput } from "./failover.ts";

const hasMeta = (name: string) => (resource: ConfiguredResource) => isTrue(resource.meta.get(name));

/**
 * The differences that concern resources. In the report, each text follows the ids of the resources that it applies to.
 */
const OF_RESOURCES: readonly (readonly [
  code: string,
  applies: (resource: ConfiguredResource) => boolean,
  text: string,
])[] = [
  [
    "fence-proof",
    (resource) => isFenceDevice(resource) && resource.config.attributes["type"] !== WATCHDOG,
    'A fence succeeds only when the power was then read as "off" and the node is silent. "systole fencing" tests that.',
  ],
  ["live-migration", hasMeta("allow-migrate"), "A live migration is completed even if the decision changes meanwhile."],
  [
    "promotion",
    hasMeta("promotable"),
    "After a change of parameters, the demote gets those of the start, and a demoted instance is restarted too.",
  ],
  ["notifications", hasMeta("notify"), "Each notification is sent once, and those of a fence are completed first."],
  [
    "retries",
    (resource) => !isFenceDevice(resource),
    "An operation that keeps failing is retried with backoff, and a cleanup restarts nothing that is healthy.",
  ],
];

function detection({ nodeFile, corosync }: FailoverInput): MigrationNote[] {
  const { detectionTimeoutMs, transport } = nodeFile;
  if (transport?.name === "corosync" || detectionTimeoutMs === undefined) return [];
  const consensusMs = wholeNumber(corosync.value("totem.consensus")) ?? corosync.detectionMs * CONSENSUS_PER_TOKEN;
  const text = `A node counts as lost after ${detectionTimeoutMs} ms of silence. Corosync takes ${Math.round(corosync.detectionMs + consensusMs)} ms (token and consensus).`;
  const ports = [...new Set(nodeFile.nodes.flatMap(({ links }) => links.map(({ port }) => port)))];
  return [
    difference("detection-time", text),
    difference("port", `The nodes communicate on UDP port ${ports.join(", ")}. Open it in their firewalls.`),
  ];
}

function ofCluster({ conversion: { cib, mode }, nodeFile, moment }: FailoverInput): MigrationNote[] {
  const { fencingEnabled, noQuorumPolicy, fenceReaction } = propertiesOf(cib, moment);
  const isTwoNode = nodeFile.quorum?.twoNode === true;

  const rows: readonly (readonly [code: string, applies: boolean, text: string])[] = [
    [
      "changes-need-quorum",
      nodeFile.nodes.length > 1 && mode !== "unfenced",
      "A partition without quorum refuses changes of the configuration.",
    ],
    [
      "unfenced",
      mode === "unfenced",
      "In a partition, both nodes run the services. A lone node changes the configuration only with --accept-loss.",
    ],
    [
      "quorum-ignored",
      noQuorumPolicy === "ignore" && !isTwoNode && mode !== "unfenced",
      "With no-quorum-policy=ignore, services keep running without quorum, but none starts.",
    ],
    [
      "fence-race",
      isTwoNode && fencingEnabled,
      "In a partition, one node delays its fence so that only one goes down (docs/operate/quorum.md).",
    ],
    [
      "fence-reaction",
      fencingEnabled && fenceReaction === "stop",
      "A node that learns that it was fenced stops its services before it exits.",
    ],
    [
      "alerts",
      childrenNamed(configSection(cib, "alerts"), "alert").length > 0,
      "An alert about a node or a fence is sent by one node, with retries, and not by each node.",
    ],
  ];

  return rows.filter(([, applies]) => applies).map(([code, , text]) => difference(code, text));
}

export function behaviourDifferences(input: FailoverInput): MigrationNote[] {
  const { cib } = input.conversion;
  const primitives = configuredPrimitives(cib);
  const ofResources = OF_RESOURCES.flatMap(([code, applies, text]) => {
    const ids = primitives.filter(applies).map(({ id }) => id);
    return ids.length === 0 ? [] : [difference(code, `${someNames(ids)}: ${text}`)];
  });
  const unused = settingsWithoutEffect(configurationAt(cib, input.moment)).map((text) => difference("no-effect", text));
  return [...detection(input), ...ofCluster(input), ...ofResources, ...unused];
}
