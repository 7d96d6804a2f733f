// The labels and badges of the view "What if", which predicts the effects of losing each node.

import type { ComponentChildren } from "preact";
import type { EffectKind, NodeLoss, Remark } from "../../../advice/forecast/types.ts";
import { counted, thousands } from "../../ui/format.tsx";
import { Icon, type IconName } from "../../ui/icon.tsx";
import { Badge, Callout, type Tone } from "../../ui/status.tsx";

export const KINDS: Readonly<Record<EffectKind, { word: string; tone: Tone; icon: IconName }>> = {
  down: { word: "down", tone: "bad", icon: "bad" },
  unpromoted: { word: "no primary", tone: "bad", icon: "bad" },
  stalled: { word: "no writes", tone: "bad", icon: "bad" },
  promoted: { word: "promotion", tone: "info", icon: "star" },
  moved: { word: "move", tone: "info", icon: "arrow" },
  restarted: { word: "restart", tone: "warn", icon: "undo" },
  reduced: { word: "fewer instances", tone: "good", icon: "good" },
};

const FENCING: Readonly<Record<NodeLoss["fencing"]["code"], string>> = {
  ready: "ready",
  disabled: "disabled",
  "no-quorum": "needs quorum",
  "no-device": "no device",
  "not-listed": "no device lists it",
  "device-stopped": "device is stopped",
  "device-failing": "device fails",
  "level-incomplete": "level is incomplete",
  "no-caller": "no node can do it",
  "agent-refused": "agent is refused",
  watchdog: "watchdog is not usable",
};

export const VERDICTS: Readonly<Record<NodeLoss["verdict"], { word: string; tone: "good" | "warn" | "bad" }>> = {
  survives: { word: "Survived", tone: "good" },
  fails: { word: "Not survived", tone: "bad" },
  unknown: { word: "Unknown", tone: "warn" },
};

export function Verdict({ loss }: { loss: NodeLoss }) {
  const { word, tone } = VERDICTS[loss.verdict];
  return <Badge tone={tone}>{word}</Badge>;
}

interface Check {
  readonly name: string;
  readonly tone: Tone;
  readonly brief: string;
  readonly text: string;
}

function checksOf({ quorum, fencing, effects, summary, isSurvived, verdict }: NodeLoss): Check[] {
  const counting = effects.filter(({ isByDesign }) => !isByDesign);
  const outages = counting.filter(({ kind }) => KINDS[kind].tone === "bad").length;
  const recovered = counting.filter(({ kind }) => kind !== "reduced").length - outages;
  const downByDesign = effects.length - counting.length;
  const isKept = quorum.code === "kept";
  const none = isSurvived ? "none interrupted" : "none could be recovered";
  const services = [
    ...(outages > 0 ? [`${thousands(outages)} down`] : []),
    ...(downByDesign > 0 ? [`${thousands(downByDesign)} down by design`] : []),
    ...(recovered > 0 ? [counted(recovered, "recovers", "recover")] : []),
  ];

  return [
    {
      name: "Quorum",
      tone: isKept ? "good" : "bad",
      brief: `${isKept ? "kept" : quorum.code === "unknown" ? "unknown" : "lost"}, ${quorum.votes} of ${quorum.expectedVotes} votes`,
      text: quorum.text,
    },
    {
      name: "Fencing",
      tone: fencing.code === "ready" ? "good" : fencing.code === "disabled" ? "warn" : "bad",
      brief: fencing.code === "ready" ? `by ${fencing.devices.join(", ")}` : FENCING[fencing.code],
      text: fencing.text,
    },
    {
      name: "Services",
      tone: outages > 0 ? "bad" : verdict === "survives" ? "good" : "warn",
      brief: services.length === 0 ? none : services.join(", "),
      text: summary,
    },
  ];
}

/** The three conditions for surviving a loss. */
export function Checks({ loss, inFull = false }: { loss: NodeLoss; inFull?: boolean }) {
  return (
    <dl class={`whatif-checks whatif-checks-${inFull ? "full" : "brief"}`}>
      {checksOf(loss).map(({ name, tone, brief, text }) => (
        <div key={name} class={`tone-${tone}`}>
          <dt>
            <Icon name={tone} />
            {name}
          </dt>
          <dd>{inFull ? <Sentence text={text} /> : brief}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Sets the quoted commands in a message as code. */
export function Sentence({ text }: { text: string }) {
  const parts: ComponentChildren[] = text.split(/"(systole [^"]*)"/);
  return <>{parts.map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}</>;
}

export function Remarks({ tone, title, of }: { tone: Tone; title: string; of: readonly Pick<Remark, "text">[] }) {
  const texts = [...new Set(of.map(({ text }) => text))];
  if (texts.length === 0) return null;
  return (
    <Callout tone={tone} title={title}>
      {texts.map((text) => (
        <p key={text}>
          <Sentence text={text} />
        </p>
      ))}
    </Callout>
  );
}
