// The cluster's health in one line, above the counts of its nodes, resources, votes and fence devices.

import type { ComponentChildren } from "preact";
import type { Snapshot } from "../../../web/contract.ts";
import { href } from "../../data/route.ts";
import { counted, Time, thousands } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";

const LEVELS = { good: "Healthy", warn: "Warning", bad: "Critical" } as const;

export function HealthSummary({ snapshot: { status, health } }: { snapshot: Snapshot }) {
  const { quorum, fencing } = status;
  const nodes = status.nodes.filter(({ kind }) => kind === "member");
  const remotes = status.nodes.filter(({ connection }) => connection !== undefined);
  const connected = remotes.filter(({ state }) => state === "online").length;
  const online = nodes.filter(({ state }) => state === "online").length;

  const total = health.resources.reduce((sum, { count }) => sum + count, 0);
  const running = health.resources.find(({ word }) => word === "running")?.count ?? 0;
  const unfenceable = status.nodes.filter((node) => node.unfenceable !== undefined).length;

  return (
    <section class={`card overview-health tone-${health.tone}`} aria-label="Health">
      <div class="overview-headline" role="status">
        <Icon name={health.tone} />
        <h2>
          <span class="visually-hidden">{LEVELS[health.tone]}: </span>
          {health.headline}
        </h2>
        {health.problems > 1 && <span>{counted(health.problems, "problem")}</span>}
      </div>
      <div class="overview-stats">
        <Stat name="Nodes" section="nodes" value={online} of={nodes.length} unit="online">
          {status.coordinator === undefined ? "No coordinator yet" : `Coordinator ${status.coordinator}`}
          {remotes.length > 0 && `; ${connected} of ${counted(remotes.length, "remote node")} online`}
        </Stat>
        <Stat name="Resources" section="resources" value={running} of={total} unit="running">
          {resourcesText(health, status)}
        </Stat>
        <Stat
          name="Quorum"
          section="nodes"
          value={quorum.votes}
          of={quorum.expectedVotes}
          unit={quorum.expectedVotes === 1 ? "vote" : "votes"}
        >
          {quorum.established ? quorumText(quorum) : "Joining the cluster"}
        </Stat>
        <Stat
          name="Fencing"
          section="nodes"
          value={fencing.devices}
          unit={fencing.devices === 1 ? "device" : "devices"}
        >
          {fencingText(fencing, unfenceable)}
        </Stat>
      </div>
      {status.readiness !== undefined && (
        <a class="overview-readiness" href={href("what-if")}>
          <strong>Failover</strong> {status.readiness.text}
          {status.readiness.verdict === "survives" && status.readiness.ageMs !== undefined && (
            <span class="muted">
              {" "}
              Checked <Time epochMs={status.epochMs - status.readiness.ageMs} />
            </span>
          )}
          {health.evidence.map((text) => (
            <p key={text} class="muted">
              {text}
            </p>
          ))}
        </a>
      )}
    </section>
  );
}

/** A clone counts as running while any instance runs, so its failures are counted apart. */
function resourcesText({ resources }: Snapshot["health"], { failures }: Snapshot["status"]): string {
  if (resources.length === 0) return "None configured";

  const failed = new Set(failures.map(({ resource }) => resource)).size;
  const parts = resources
    .filter(({ word }) => word !== "running")
    .map(({ word, count }) => `${thousands(count)} ${word}`);
  return [...parts, ...(failed === 0 ? [] : [`${thousands(failed)} with failures`])].join(", ") || "No failures";
}

function quorumText({ quorate, unfenced }: Snapshot["status"]["quorum"]): string {
  if (unfenced) return "Unfenced, without a majority";
  return quorate ? "Quorate" : "No quorum";
}

function fencingText({ enabled, devices, unfenced }: Snapshot["status"]["fencing"], unfenceable: number): string {
  if (!enabled) return unfenced ? "Unfenced mode" : "Disabled";
  if (devices === 0) return "None configured";
  return unfenceable === 0 ? "Configured for every node" : `${counted(unfenceable, "node")} not covered`;
}

interface StatProps {
  name: string;
  section: string;
  value: number;
  of?: number;
  unit: string;
  children: ComponentChildren;
}

function Stat({ name, section, value, of, unit, children }: StatProps) {
  return (
    <a class="overview-stat" href={href(section)}>
      <span class="overview-stat-name">{name}</span>
      <span>
        <strong>{thousands(value)}</strong> {of !== undefined && `of ${thousands(of)} `}
        {unit}
      </span>
      <span class="muted small-text">{children}</span>
    </a>
  );
}
