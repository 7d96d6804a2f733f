// Messages about remote nodes between their owners and the coordinator.

import type { Incarnation } from "../../kernel/membership/view.ts";
import type { ResourceIdentity } from "../calls.ts";
import type { ExecutorOrder } from "../operation.ts";

/** The meta attribute that gives the start or arrival of a connection its epoch. */
export const EPOCH_META = "systole_epoch";

/** The ids of a new owner's results start above this. The history that it inherits is renumbered to stay below. */
export const INHERITED_CALL_IDS = 100;

/** Names one member's ownership of a remote node. The epoch takes the place of a member's incarnation. */
export interface Session {
  readonly remote: string;
  readonly epoch: number;
}

export type RemoteOrder = Session & {
  readonly type: "remote-order";
  /** `release`: the session is over. */
  readonly order: ExecutorOrder | { readonly type: "release" };
};

/** Repeated in each view, like results. */
export type RemoteReport = Session &
  (
    | {
        readonly type: "remote-attached";
        /** Of the daemon. */
        readonly incarnation: Incarnation;
        readonly version?: string;
        readonly recorded: readonly ResourceIdentity[];
      }
    /** The daemon obeys this later epoch. */
    | { readonly type: "remote-superseded"; readonly laterEpoch: number }
    /** Its daemon is silent or has crashed. A monitor of the connection fails for the same reason, if one runs. */
    | { readonly type: "remote-lost"; readonly reason: string }
    /** Its machine has booted again, so nothing of the session still runs. */
    | { readonly type: "remote-rebooted" }
    /** The daemon of a node that is down answers again. `epoch` is the last one issued. */
    | { readonly type: "remote-answers" }
  );

/** Between the member that fences a remote node by its watchdog, and each member of its view. */
export type LeaseMessage = { readonly callId: number; readonly viewNumber: number } & (
  | { readonly type: "lease-withhold"; readonly remote: string; readonly forMs: number }
  | { readonly type: "lease-withheld" }
);

type Agent = { readonly [Part in "class" | "provider" | "type"]?: string | undefined };

export function isConnection({ class: agentClass, provider, type }: Agent): boolean {
  return agentClass === "ocf" && provider === "pacemaker" && type === "remote";
}
