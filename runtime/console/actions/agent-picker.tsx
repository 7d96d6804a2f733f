// The searchable list of agents from which a new resource or fence device begins.

import { useState } from "preact/hooks";
import type { AgentKind } from "../../client/forms/agents.ts";
import { useQuery } from "../data/queries.ts";
import { SearchBox, usePaged } from "../ui/controls.tsx";
import { Empty, Loaded } from "../ui/status.tsx";
import { CloseButton, Pane } from "./pane.tsx";

/** The names that may be typed although the list lacks them: system services, and scripts in other directories. */
const WHOLE_NAMES: Readonly<Record<AgentKind, RegExp>> = {
  "resource-agent": /^((systemd|lsb|service):\S+|ocf:[^\s:]+:[^\s:]+)$/,
  "fence-device": /^fence_\w+$/,
};

export function AgentPicker({ kind, onPick }: { kind: AgentKind; onPick(agent: string): void }) {
  const agents = useQuery("agents", { kind });
  const [search, setSearch] = useState("");

  const text = search.trim();
  const has = (value: string) => value.toLowerCase().includes(text.toLowerCase());
  const all = agents.data ?? [];
  const typed = WHOLE_NAMES[kind].test(text) && !all.some(({ name }) => has(name));
  // Best match first: the exact name, a part of a name, a part of a summary, and last the typed name itself.
  const found = [
    ...all.filter(({ name }) => name === text),
    ...all.filter(({ name }) => name !== text && has(name)),
    ...all.filter(({ name, summary }) => !has(name) && has(summary)),
    ...(typed ? [{ name: text, summary: "Use this name" }] : []),
  ];
  const [shown, more] = usePaged(found, 30);

  return (
    <Pane label="Agents" isForm buttons={<CloseButton />} onSubmit={() => found[0] && onPick(found[0].name)}>
      <SearchBox label="Search the agents" value={search} onInput={setSearch} />
      {kind === "resource-agent" && (
        <p class="muted small-text">For a system service, type its name: systemd:postfix</p>
      )}
      <Loaded of={agents}>
        {() =>
          found.length === 0 ? (
            <Empty icon="search" title="No agent matches" />
          ) : (
            <div>
              <ul class="action-agents">
                {shown.map(({ name, summary }) => (
                  <li key={name}>
                    <button type="button" onClick={() => onPick(name)}>
                      <strong>{name}</strong> <span class="muted small-text">{summary}</span>
                    </button>
                  </li>
                ))}
              </ul>
              {more}
            </div>
          )
        }
      </Loaded>
    </Pane>
  );
}
