// The card "Links": for each network link, which node receives packets from which other node.

import { useEffect } from "preact/hooks";
import type { Link, Links, Listener } from "../../../client/diagnostics/links.ts";
import { type QueryState, useQuery } from "../../data/queries.ts";
import { freshness } from "../../data/state.ts";
import { Command, NodeLink, usePaged } from "../../ui/controls.tsx";
import { duration } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card, Scroller, Table } from "../../ui/layout.tsx";
import { Badge, Empty, Loaded, Paragraphs } from "../../ui/status.tsx";

/**
 * The card polls, because the feed does not report a lost link between two other nodes. A poll costs a small message to
 * each member.
 */
const POLL_MS = 3_000;
const MAX_SPACIOUS_NODES = 4;
const FAULTS_PAGE = 5;

const TONES = { up: "good", lost: "bad", unbound: "bad", heard: "warn", silent: "neutral" } as const;
const UNKNOWN = {
  absent: "is not in this partition",
  silent: "did not respond",
} as const;

/** `only` selects the links from and to one node. */
export function LinksCard({ version, only }: { version: string; only?: string }) {
  const links = useQuery("links", {}, version);
  usePolling(links);

  return (
    <Card
      title="Links"
      aside={!only && <span class="muted small-text">Each row shows what that node receives</span>}
      flush
    >
      <Loaded of={links}>
        {(data) => {
          if (data.nodes.length < 2) return <Empty icon="node" title="The cluster has no other node." />;
          if (!data.isMeasured) return <Unmeasured links={data} />;
          const own = data.nodes.find(({ name }) => name === only);
          return (
            <>
              {own === undefined ? <Matrix nodes={data.nodes} /> : <BothWays own={own} nodes={data.nodes} />}
              <Faults nodes={data.nodes} only={only} />
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}

function usePolling({ data, reload }: QueryState<Links>): void {
  const isPolled = data?.isMeasured !== false && freshness.value.state === "live";
  useEffect(() => {
    if (!isPolled) return;
    const timer = setInterval(() => document.hidden || reload(), POLL_MS);
    return () => clearInterval(timer);
  }, [isPolled]);
}

function Unmeasured({ links: { transport, command, nodes } }: { links: Links }) {
  const members = nodes.filter(({ state }) => state !== "absent").map(({ name }) => name);
  return (
    <Empty icon="info" title={`The backend ${transport} manages the links, so their state is unknown here.`}>
      <p>These nodes reach each other: {members.join(", ")}.</p>
      {command !== undefined && <Command text={command} />}
    </Empty>
  );
}

/** The table on a node's page: the links between that node and each peer, in both directions. */
function BothWays({ own, nodes }: { own: Listener; nodes: readonly Listener[] }) {
  const cell = (listener: Listener, peer: Listener) =>
    listener.state === "answered" ? (
      <Marks listener={listener} peer={peer.name} isCompact={false} />
    ) : (
      <span class="muted">{unknownText(listener.name, listener.state)}</span>
    );
  return (
    <Table label="Table of links" columns={["Peer", `${own.name} receives`, `Receives from ${own.name}`]}>
      {nodes
        .filter((peer) => peer !== own)
        .map((peer) => (
          <tr key={peer.name}>
            <th scope="row">
              <NodeLink name={peer.name} />
            </th>
            <td>{cell(own, peer)}</td>
            <td>{cell(peer, own)}</td>
          </tr>
        ))}
    </Table>
  );
}

function Matrix({ nodes }: { nodes: readonly Listener[] }) {
  const isCompact = nodes.length > MAX_SPACIOUS_NODES;
  return (
    <>
      <Scroller label="Matrix of links">
        <table class={isCompact ? "nodes-matrix nodes-compact" : "nodes-matrix"}>
          <thead>
            <tr>
              <th scope="col">Node</th>
              {nodes.map(({ name, addresses }) => (
                <th key={name} scope="col" title={addresses.join(", ")}>
                  {isCompact ? name : `hears ${name}`}
                  {!isCompact && <span class="nodes-addresses">{addresses.join(", ")}</span>}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {nodes.map((listener) => (
              <Row key={listener.name} listener={listener} nodes={nodes} isCompact={isCompact} />
            ))}
          </tbody>
        </table>
      </Scroller>
      {isCompact && <Legend />}
    </>
  );
}

function Row({ listener, nodes, isCompact }: { listener: Listener; nodes: readonly Listener[]; isCompact: boolean }) {
  const { name, state } = listener;
  return (
    <tr>
      <th scope="row">
        <NodeLink name={name} />
      </th>
      {state === "answered" ? (
        nodes.map((peer) => (
          <td key={peer.name} class={peer.name === name ? "nodes-self" : undefined}>
            <Marks listener={listener} peer={peer.name} isCompact={isCompact} />
          </td>
        ))
      ) : (
        <td colSpan={nodes.length} class="muted nodes-unknown">
          {unknownText(name, state)}
        </td>
      )}
    </tr>
  );
}

function unknownText(name: string, state: keyof typeof UNKNOWN): string {
  return `Unknown: ${name} ${UNKNOWN[state]}.`;
}

function Marks({ listener, peer, isCompact }: { listener: Listener; peer: string; isCompact: boolean }) {
  const links = listener.hears.find(({ name }) => name === peer)?.links ?? [];
  return links.map((link, number) => <LinkMark key={number} link={link} number={number} isCompact={isCompact} />);
}

function LinkMark({ link, number, isCompact }: { link: Link; number: number; isCompact: boolean }) {
  const tone = TONES[link.state];
  const text = `link ${number} ${link.state}`;
  const title = `${text}; ${link.silenceMs === undefined ? "never heard" : `silent for ${duration(link.silenceMs)}`}`;
  return isCompact ? (
    <span class={`nodes-mark tone-${tone}`} role="img" aria-label={text} title={title}>
      <Icon name={tone} />
    </span>
  ) : (
    <span class="nodes-link" title={title}>
      <Badge tone={tone}>{text}</Badge>
    </span>
  );
}

function Legend() {
  return (
    <p class="row nodes-note muted small-text">
      One symbol for each link: <Badge tone="good">up</Badge> <Badge tone="bad">lost or unbound</Badge>
      <Badge tone="warn">reachable, but not a member</Badge> <Badge tone="neutral">unreachable, and not a member</Badge>
    </p>
  );
}

/** The broken links between members, as text. */
function Faults({ nodes, only }: { nodes: readonly Listener[]; only: string | undefined }) {
  const faults = nodes.flatMap(({ name, addresses, hears }) =>
    hears
      .filter((peer) => only === undefined || only === name || only === peer.name)
      .flatMap((peer) =>
        peer.links.flatMap(({ state, silenceMs }, number) => {
          if (state === "unbound") return `${name} cannot listen on link ${number} (${addresses[number]}).`;
          if (state !== "lost") return [];
          const since = silenceMs === undefined ? "since its start" : `for ${duration(silenceMs)}`;
          return `${name} has received nothing from ${peer.name} on link ${number} ${since}.`;
        }),
      ),
  );

  const [shown, more] = usePaged([...new Set(faults)], FAULTS_PAGE);
  if (shown.length === 0) return null;

  return (
    <>
      <div class="nodes-note">
        <Paragraphs texts={shown} />
        <p class="muted">Check the cable, interface and firewall of that network.</p>
      </div>
      {more}
    </>
  );
}
