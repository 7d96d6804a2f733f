// Shows, previews and changes the quorum mode.

import { fenceProspect } from "../../advice/forecast/fencing.ts";
import { membersOf, type QuorumInput, quorumConfigOf, survivorsOf } from "../../advice/forecast/survivors.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { given } from "../../kernel/objects.ts";
import { configuredVotes, effectiveQuorum, modeOf } from "../../kernel/quorum/effective.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { isModeChanging, type QuorumMode, quorumRequestOf } from "../../model/records/quorum.ts";
import { refused } from "../../os/errors.ts";
import { localZone } from "../../os/time-zone.ts";
import type { ApiParams } from "../../protocol/control/schema.ts";
import { arbiterEdit } from "../../services/controller/voters.ts";
import { cibInMode } from "../../services/roster/mode-changes.ts";
import type { Binder } from "../binding/binder.ts";
import { disruptions } from "../change/plan.ts";
import { usage } from "../errors.ts";
import { queryReport, type Session } from "../session.ts";

/** Covers the node's own timeouts for all stages, and for a return to the previous mode. */
const CHANGE_TIMEOUT_MS = 150_000;

type ModeRequest = Omit<ApiParams<"quorum-mode">, "who">;
export type ModeOptions = Omit<ModeRequest, "mode">;

export interface ModeOutlook {
  readonly mode: ReturnType<typeof modeOf>;
  /** The mode that the cluster is changing to. */
  readonly wanted?: string;
  /** For each online node: whether the others may take over, by quorum and the configured fencing. */
  readonly losses: readonly {
    readonly node: string;
    readonly failsOver: boolean;
    readonly isUnknown?: boolean;
    readonly text: string;
  }[];
}

export interface ModeChange extends ModeOutlook {
  readonly previous: ModeOutlook["mode"];
  /** Offline nodes, which rewrite their files when they return. */
  readonly absent: readonly string[];
}

export function quorumOperations({ bind, checked, quorumMode, modeOptions }: Binder) {
  return {
    get: bind(readQuorumMode),
    set: checked(changeQuorumMode, "set(mode, options)", quorumMode, modeOptions),
  };
}

export async function readQuorumMode(session: Session): Promise<ModeOutlook> {
  const input = await queryInput(session);
  const { cib } = input.report;
  const wanted = isModeChanging(cib) ? quorumRequestOf(cib)?.wanted?.mode : undefined;
  return { ...outlookOf(input), ...given({ wanted }) };
}

/** Resolves when the mode is in effect. With `plan`, it makes all checks and changes nothing. */
export async function changeQuorumMode(
  session: Session,
  mode: QuorumMode,
  options: ModeOptions = {},
): Promise<ModeChange> {
  checkModeOptions(mode, options);

  const request = { ...options, mode };
  const before = await queryInput(session);
  const predicted = inMode(before, request);
  const previous = outlookOf(before).mode;
  if ((previous === "unfenced") !== (mode === "unfenced")) refuseDisruption(before, predicted, request);

  const { absent } = await session.call(
    "quorum-mode",
    { who: session.who, ...request },
    { timeoutMs: CHANGE_TIMEOUT_MS },
  );
  return { ...outlookOf(request.plan ? predicted : await queryInput(session)), previous, absent };
}

/** @throws SystoleError `usage` for an option that the mode would ignore */
export function checkModeOptions(mode: QuorumMode | undefined, { arbiter, force }: ModeOptions): void {
  if (arbiter !== undefined && mode !== "arbiter") throw usage('--arbiter is only for the mode "arbiter".');
  if (force && mode !== "unfenced") throw usage('--force is only for the mode "unfenced".');
}

/**
 * Refuses a change of mode that would interrupt a service. Entering or leaving the unfenced mode switches fencing off
 * or on, which can restart services, such as those that need unfencing.
 */
function refuseDisruption(before: QuorumInput, after: QuorumInput, { mode }: ModeRequest): void {
  const [action] = disruptions(before.report.cib, after.report.cib);
  if (action === undefined) return;

  const command = mode === "unfenced" ? "systole cluster unfenced on" : "systole cluster unfenced off";
  throw refused(
    "unfenced-mode",
    `Nothing was changed: ${action.subject} would be interrupted. To accept that: ${command}`,
  );
}

async function queryInput(session: Session): Promise<QuorumInput> {
  const { standing, ...report } = await queryReport(session);
  if (standing?.established !== true)
    throw refused("no-quorum", 'This node is joining the cluster. Try again when "systole status" shows it online.');
  return { report: { ...report, standing }, moment: momentAt(report.epochMs, localZone) };
}

/** The report as it would be after the change. */
function inMode({ report, moment }: QuorumInput, request: ModeRequest): QuorumInput {
  const quorum = quorumConfigOf(report, moment);
  const cib = cibInMode(request, { cib: report.cib, quorum, view: report.standing.view });

  // The arbiter votes only if the nodes' votes add up to an even number.
  const votes = request.mode === "arbiter" && configuredVotes(quorum) % 2 === 0;
  const edit = arbiterEdit(cib, votes ? "planned" : undefined);
  const edited = applyEdits(cib, edit === undefined ? [] : [edit]);
  return {
    report: { ...report, cib: edited.ok ? edited.cib : cib, arbiter: { votes, reachable: true, text: "" } },
    moment,
  };
}

function outlookOf(input: QuorumInput): ModeOutlook {
  const { report, moment } = input;
  const losses = membersOf(report).map((lost) => {
    const survivors = survivorsOf(input, lost);
    const { code, text } = survivors.outlook;
    if (code !== "kept")
      return { node: lost.name, failsOver: false, text, ...(code === "unknown" && { isUnknown: true }) };

    const fencing = fenceProspect(input, lost, survivors).outlook;
    const failsOver = fencing.code === "ready" || (fencing.code === "disabled" && !survivors.needsFence);
    return { node: lost.name, failsOver, text: `${text} ${fencing.text}` };
  });

  return { mode: modeOf(effectiveQuorum(quorumConfigOf(report, moment), report.standing.view)), losses };
}
