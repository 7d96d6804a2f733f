// The votes, the quorum rules and the arbiter.

import type { ComponentChildren } from "preact";
import type { ClusterStatus } from "../../../model/status/schema.ts";
import { counted } from "../../ui/format.tsx";
import { Card, Facts } from "../../ui/layout.tsx";
import { Badge } from "../../ui/status.tsx";
import type { Topology } from "./topology.ts";

type Quorum = ClusterStatus["quorum"];

export function QuorumCard({ status, topology }: { status: ClusterStatus; topology: Topology | undefined }) {
  const { votes, expectedVotes, quorate, primary, reason, arbiter, acceptsLoss } = status.quorum;
  const rules = topology?.rules;
  const unknown = <span class="muted">…</span>;
  const facts: [string, ComponentChildren][] = [
    ["Needed", rules === undefined ? unknown : counted(rules.neededVotes, "vote")],
    ["Rules", rules === undefined ? unknown : rulesText(rules)],
    ["Arbiter", arbiter === undefined ? "None" : <Arbiter key="arbiter" arbiter={arbiter} />],
  ];
  if (acceptsLoss) facts.push(["acceptLoss", "Set: acknowledged changes may be lost"]);

  return (
    <Card title="Quorum" aside={<QuorumState quorum={status.quorum} />}>
      <div class="stack">
        <div>
          <p class="nodes-votes">
            <strong>{votes}</strong> of {counted(expectedVotes, "vote")}
          </p>
          <div class={`nodes-meter tone-${quorate ? "good" : "bad"}`}>
            <span style={{ width: percent(votes, expectedVotes) }} />
            {rules !== undefined && <i style={{ left: percent(rules.neededVotes, expectedVotes) }} />}
          </div>
        </div>
        {!(quorate && primary) && <p>{reason}</p>}
        <Facts facts={facts} />
      </div>
    </Card>
  );
}

function percent(part: number, whole: number): string {
  return `${Math.min(100, (100 * part) / Math.max(1, whole))}%`;
}

function QuorumState({ quorum: { established, quorate, primary } }: { quorum: Quorum }) {
  if (!established) return <Badge tone="busy">joining</Badge>;
  if (!quorate) return <Badge tone="bad">no quorum</Badge>;
  return primary ? <Badge tone="good">quorate</Badge> : <Badge tone="warn">quorate, not primary</Badge>;
}

function rulesText({ twoNode, waitForAll, autoTieBreaker }: NonNullable<Topology["rules"]>): string {
  const rules = [twoNode ? "Two-node" : "Majority", waitForAll && "wait for all", autoTieBreaker && "auto tie breaker"];
  return rules.filter(Boolean).join(", ");
}

function Arbiter({ arbiter: { reachable, text, given } }: { arbiter: NonNullable<Quorum["arbiter"]> }) {
  return (
    <>
      {reachable === undefined && <Badge tone="neutral">not asked yet</Badge>}
      {reachable === true && <Badge tone="good">reachable</Badge>}
      {reachable === false && <Badge tone="bad">unreachable</Badge>}
      <p>{text}</p>
      {given !== undefined && <p class="muted">Its vote was last given to {given.nodes.join(", ")}.</p>}
    </>
  );
}
