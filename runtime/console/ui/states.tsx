// The badges of resources, their instances and nodes. The server derives the states (runtime/model/status/states.ts).

import type { NodeWord, ResourceWord, StateDisplay, States } from "../../model/status/states.ts";
import type { IconName } from "./icon.tsx";
import { Badge } from "./status.tsx";

const ICONS: Partial<Record<ResourceWord | NodeWord, IconName>> = { primary: "star", offline: "power" };

/** The name of a resource's state, such as "running". With `index`, that of the instance `activities[index]`. */
export function resourceWord(states: States, id: string, index?: number): ResourceWord {
  return (index === undefined ? undefined : states.instances[id]?.[index]) ?? states.resources[id] ?? "unknown";
}

/** The badge of a resource's state. With `index`, that of the instance `activities[index]`. */
export function ResourceState({ states, id, index }: { states: States; id: string; index?: number }) {
  const word = resourceWord(states, id, index);
  return <StateBadge word={word} display={states.legend.resources[word]} />;
}

export function NodeState({ states, name }: { states: States; name: string }) {
  const word = states.nodes[name];
  return word === undefined ? null : <StateBadge word={word} display={states.legend.nodes[word]} />;
}

function StateBadge({ word, display }: { word: ResourceWord | NodeWord; display: StateDisplay }) {
  return (
    <span title={display.meaning}>
      <Badge tone={display.tone} icon={ICONS[word] ?? display.tone}>
        {word}
      </Badge>
    </span>
  );
}
