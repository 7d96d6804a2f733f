// The demo's buttons that break a node. They render nothing outside the demo.

import { useState } from "preact/hooks";
import type { NodeStatus } from "../../model/status/schema.ts";
import type { ApiFailure, DemoAction, DemoNodeState } from "../../web/contract.ts";
import { failureOf, request } from "../data/http.ts";
import { demoNodes } from "../data/live.ts";
import { isAdministrator } from "../data/state.ts";
import { Badge, Failure } from "../ui/status.tsx";
import "./demo-buttons.css";

interface Choice {
  readonly action: DemoAction;
  readonly label: string;
  readonly hint: string;
}

const KILL: Choice = { action: "kill", label: "Kill", hint: "Kill its process, as in a crash" };
const FREEZE: Choice = { action: "freeze", label: "Freeze", hint: "Freeze its process, as on a hung machine" };
const RESUME: Choice = { action: "resume", label: "Resume", hint: "Resume its process" };
const CUT: Choice = { action: "cut", label: "Cut", hint: "Drop all packets from and to it" };
const HEAL: Choice = { action: "heal", label: "Heal", hint: "Deliver its packets again" };
const RESTART: Choice = { action: "restart", label: "Restart", hint: "Stop it cleanly, and start it again" };
const START: Choice = { action: "restart", label: "Start", hint: "Switch it on" };

const PROCESS_LABELS = { frozen: "Frozen", restarting: "Restarting", off: "Switched off" } as const;

export function DemoButtons({ node }: { node: NodeStatus }) {
  const state = demoNodes.value.find(({ name }) => name === node.name);
  return state === undefined || !isAdministrator.value ? null : <Buttons node={state} caption="Demo" />;
}

/** The buttons of all nodes. They are shown while no node runs, when the page has no node cards to put them on. */
export function AllDemoButtons() {
  const nodes = isAdministrator.value ? demoNodes.value : [];
  return nodes.map((node) => <Buttons key={node.name} node={node} caption={node.name} />);
}

function Buttons({ node: { name, process, isCut }, caption }: { node: DemoNodeState; caption: string }) {
  const [failure, setFailure] = useState<ApiFailure>();

  const button = ({ action, label, hint }: Choice, isPossible: boolean) => {
    const perform = () => {
      setFailure(undefined);
      request(`demo/${action}`, { node: name }).catch((error: unknown) => setFailure(failureOf(error)));
    };
    return (
      <button
        type="button"
        class="small"
        aria-label={`${label} ${name}`}
        title={hint}
        disabled={!isPossible}
        onClick={perform}
      >
        {label}
      </button>
    );
  };

  return (
    <div class="demo-buttons">
      <div class="row">
        <span class="muted small-text">{caption}</span>
        {process !== "running" && (
          <Badge tone={process === "restarting" ? "busy" : "warn"}>{PROCESS_LABELS[process]}</Badge>
        )}
        {isCut && <Badge tone="warn">Network cut</Badge>}
      </div>
      <div class="row">
        {button(KILL, process !== "off")}
        {process === "frozen" ? button(RESUME, true) : button(FREEZE, process === "running")}
        {button(isCut ? HEAL : CUT, true)}
        {button(process === "off" ? START : RESTART, process !== "restarting")}
      </div>
      {failure !== undefined && <Failure failure={failure} />}
    </div>
  );
}
