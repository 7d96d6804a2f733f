// The view "Changes": the history of the configuration, or one change with its difference.

import type { PastChange } from "../../../web/queries/changes.ts";
import { UndoButton } from "../../actions/buttons.tsx";
import { useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { matchesSearch } from "../../data/search.ts";
import { configurationVersion } from "../../data/state.ts";
import { SearchBox, usePaged } from "../../ui/controls.tsx";
import { Diff } from "../../ui/diff.tsx";
import { Choices, setFilters } from "../../ui/filters.tsx";
import { counted, Time } from "../../ui/format.tsx";
import { Card, Facts, Page } from "../../ui/layout.tsx";
import { Badge, Callout, Empty, Loaded } from "../../ui/status.tsx";
import type { ViewProps } from "../view.ts";
import "./changes.css";

const NO_REASON = "No reason given";
const AUTHORS = [
  { value: "", label: "All", has: () => true },
  { value: "people", label: "By people", has: (change: PastChange) => !change.byCluster },
  { value: "cluster", label: "By the cluster", has: (change: PastChange) => change.byCluster },
];

export function ChangesView({ route }: ViewProps) {
  const history = useQuery("changes", {}, configurationVersion.value);
  if (route.id === undefined) {
    return (
      <Page title="Changes" subtitle="The history of the configuration, newest first.">
        <Loaded of={history}>{(all) => <History all={all} filters={route.search} />}</Loaded>
      </Page>
    );
  }

  const all = history.data ?? [];
  const at = all.findIndex(({ number }) => `${number}` === route.id);
  const change = all[at];
  const actions = change && (
    <>
      <Step to={all[at + 1]} label="Earlier" />
      <Step to={all[at - 1]} label="Later" />
      {!change.byCluster && <UndoButton number={change.number} />}
    </>
  );

  return (
    <Page title={`Change ${route.id}`} parent={{ title: "Changes", href: href("changes") }} actions={actions}>
      <Loaded of={history}>
        {() => (change ? <Change change={change} /> : <Empty icon="search" title="The history has no such change." />)}
      </Loaded>
    </Page>
  );
}

function Step({ to, label }: { to: PastChange | undefined; label: string }) {
  return to ? (
    <a class="button" href={href("changes", `${to.number}`)}>
      {label}
    </a>
  ) : null;
}

function History({ all, filters }: { all: readonly PastChange[]; filters: URLSearchParams }) {
  const search = filters.get("q") ?? "";
  const by = filters.get("by") ?? "";
  const found = all.filter(({ reason, author, account }) => matchesSearch(search, [reason, author, account]));
  const matching = found.filter(AUTHORS.find(({ value }) => value === by)?.has ?? Boolean);
  const [changes, more] = usePaged(matching, 50);
  const choices = AUTHORS.map(({ value, label, has }) => ({ value, label, count: found.filter(has).length }));

  if (all.length === 0) return <Empty icon="changes" title="The configuration was never changed." />;
  return (
    <>
      <div class="filters">
        <Choices label="Author" name="by" value={by} choices={choices} />
        <SearchBox label="Search changes" value={search} onInput={(q) => setFilters({ q })} />
      </div>
      <Card title={counted(matching.length, "change")} flush>
        {matching.length === 0 && <Empty icon="search" title="No change matches." />}
        <ul class="list">
          {changes.map((change) => (
            <li key={change.number} class="change">
              <span class="muted number">#{change.number}</span>
              <div>
                <a class={change.byCluster ? "muted" : undefined} href={href("changes", `${change.number}`)}>
                  {change.reason || NO_REASON}
                </a>
                <p class="muted small-text">
                  <Time epochMs={change.epochMs} /> · <Author change={change} />
                </p>
              </div>
              {!change.byCluster && <UndoButton number={change.number} />}
            </li>
          ))}
        </ul>
        {more}
      </Card>
    </>
  );
}

function Author({ change: { author, account, byCluster } }: { change: PastChange }) {
  if (byCluster) {
    return (
      <>
        <bdi>{author}</bdi>{" "}
        <Badge tone="neutral" icon="pulse">
          automatic
        </Badge>
      </>
    );
  }
  return (
    <>
      <bdi class="change-author">{author}</bdi>
      {account !== undefined && <span class="muted">, as {account}</span>}
    </>
  );
}

function Change({ change }: { change: PastChange }) {
  const diff = useQuery("changeDiff", { number: change.number });
  return (
    <>
      <Card title="Summary">
        <div class="change-facts">
          <Facts
            facts={[
              ["Reason", change.reason || NO_REASON],
              ["Author", <Author key="author" change={change} />],
              ["Time", <Time key="time" epochMs={change.epochMs} />],
              ["Version", change.version],
            ]}
          />
        </div>
      </Card>
      <Card title="Difference">
        <Loaded of={diff}>
          {(result) =>
            "unavailable" in result ? (
              <Callout tone="neutral" title={result.unavailable} />
            ) : (
              <div class="stack">
                <Diff diff={result} empty="No difference is visible." />
                <p class="muted small-text">Secrets are hidden. A change from one secret to another is not listed.</p>
              </div>
            )
          }
        </Loaded>
      </Card>
    </>
  );
}
