// Creates the checkers for one run.

import type { Checker, Facts } from "../observations.ts";
import type { Setup } from "../setups.ts";
import { AcknowledgedAttributeLost } from "./acknowledged-attribute-lost.ts";
import { AcknowledgedChangeLost } from "./acknowledged-change-lost.ts";
import { AcknowledgedNotStored } from "./acknowledged-not-stored.ts";
import { ActionUnheard } from "./action-unheard.ts";
import { ActionWithoutQuorum } from "./action-without-quorum.ts";
import { ActiveTwice } from "./active-twice.ts";
import { AlertsOutOfOrder } from "./alerts-out-of-order.ts";
import { AnswerToAnotherLife } from "./answer-to-another-life.ts";
import { ChangeAppliedTwice } from "./change-applied-twice.ts";
import { ChangeRefusedAndMade } from "./change-refused-and-made.ts";
import { ConfigurationsDifferAfterHealing } from "./configurations-differ-after-healing.ts";
import { DiskForgets } from "./disk-forgets.ts";
import { FencedWithoutCause } from "./fenced-without-cause.ts";
import { FormerOwnerObeyed } from "./former-owner-obeyed.ts";
import { LeftWhileActive } from "./left-while-active.ts";
import { LoneNodeIdle } from "./lone-node-idle.ts";
import { MinorityKeepsRunning } from "./minority-keeps-running.ts";
import { NeedlessFence } from "./needless-fence.ts";
import { PrimaryNumberGivenTwice } from "./primary-number-given-twice.ts";
import { RecoveryBeforeFence } from "./recovery-before-fence.ts";
import { RemoteDisturbed } from "./remote-disturbed.ts";
import { RemovedNodeFenced } from "./removed-node-fenced.ts";
import { RevokedTicketReturns } from "./revoked-ticket-returns.ts";
import { StartOfWhatRuns } from "./start-of-what-runs.ts";
import { Stuck } from "./stuck.ts";
import { TentativeChangeVanished } from "./tentative-change-vanished.ts";
import { TwiceInOneView } from "./twice-in-one-view.ts";
import { TwoActionsOnOneResource } from "./two-actions-on-one-resource.ts";
import { TwoCoordinators } from "./two-coordinators.ts";
import { TwoPrimaries } from "./two-primaries.ts";
import { TwoViewsOfOneId } from "./two-views-of-one-id.ts";
import { UnfencedWithoutReboot } from "./unfenced-without-reboot.ts";
import { UnsafePlan } from "./unsafe-plan.ts";

type WhatIsMissing = (facts: Facts) => string | undefined;

/** Checkers that remember the history of the replicated log. */
export function logCheckers(): Checker[] {
  return [
    new TwoPrimaries(),
    new AcknowledgedChangeLost(),
    new AcknowledgedNotStored(),
    new ChangeRefusedAndMade(),
    new PrimaryNumberGivenTwice(),
    new DiskForgets(),
    new ChangeAppliedTwice(),
    new ConfigurationsDifferAfterHealing(),
  ];
}

/** Checkers of membership, quorum and CIB. */
export function kernelCheckers(whatIsMissing: WhatIsMissing): Checker[] {
  return [new TwoViewsOfOneId(), new TwoCoordinators(), ...logCheckers(), new Stuck(whatIsMissing)];
}

/** What only fencing guarantees. */
function fencedCheckers(): Checker[] {
  return [
    new ActiveTwice(),
    new RecoveryBeforeFence(),
    new ActionWithoutQuorum(),
    new MinorityKeepsRunning(),
    new ActionUnheard(),
  ];
}

export function allCheckers(whatIsMissing: WhatIsMissing, { fencing }: Setup): Checker[] {
  return [
    ...kernelCheckers(whatIsMissing),
    new AcknowledgedAttributeLost(),
    ...(fencing === "none" ? [new LoneNodeIdle(), new TentativeChangeVanished()] : fencedCheckers()),
    new TwoActionsOnOneResource(),
    new LeftWhileActive(),
    new StartOfWhatRuns(),
    new UnsafePlan(),
    new AlertsOutOfOrder(),
    new AnswerToAnotherLife(),
    new TwiceInOneView(),
    new UnfencedWithoutReboot(),
    new NeedlessFence(),
    new FencedWithoutCause(),
    new RemovedNodeFenced(),
    new RevokedTicketReturns(),
    new FormerOwnerObeyed(),
    new RemoteDisturbed(),
  ];
}
