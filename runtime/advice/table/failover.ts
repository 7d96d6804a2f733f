// The problems that the readiness assessment finds. The assessment sends them as faults with a finished text.

import { commandLine } from "../../model/command-line.ts";
import type { Fault } from "../../model/status/readiness-schema.ts";
import { abridged, plural } from "../../model/values/wording.ts";
import { type Names, quoting, type Row, type Section } from "./row.ts";

const MAX_NAMES = 8;

/** A fault that is found outside an assessment may lack a command. */
export type KnownFault = Pick<Fault, "code" | "text"> & Partial<Fault>;

const describe = ({ text, command, node }: KnownFault) => ({
  ...quoting("A failover is at risk")(text),
  command,
  node,
});

const row = (meaning: string) => ({ severity: "warning", family: "failover-at-risk", meaning, describe }) as const;

/** The keys are the codes of the faults. */
export const FAULTS = {
  preflight: { ...row("A service would fail to start on a node that may run it."), blocks: ["patch", "drill"] },
  restart: { ...row("A running service would not start again."), blocks: ["patch", "drill"] },
  "local-data": {
    ...row("A service cannot fail over to a node, because that lacks its data."),
    blocks: ["patch", "drill"],
  },
  "mount-not-tied": { ...row("The data is on a file system that does not move with it."), blocks: ["patch", "drill"] },
  "missing-file": { ...row("A node lacks a file that a service needs."), blocks: ["patch", "drill"] },
  "file-edited": { ...row("A file that a service owns was changed by hand on a node."), blocks: ["patch", "drill"] },
  "data-owner": {
    ...row("The owner of data that moves has another numeric id on a node."),
    blocks: ["patch", "drill"],
  },
  "other-filesystem": { ...row("A device holds another file system on a node."), blocks: ["patch", "drill"] },
  "fence-loop": row("A resource has got a node fenced twice in a row, and is not started there."),
  "drill-failed": row("The last drill of a service has failed on a node."),
  "fence-device": row("A fence device fails, or would switch the wrong machine."),
  "maintenance-overdue": row("The lifetime of a maintenance is over, but its end would start or stop something."),
  arbiter: row("A node cannot reach the arbiter."),
  "quorum-device": row("Corosync's quorum device gives no vote."),
  capacity: { ...row("The other nodes lack the capacity for a service."), followsPlannedWork: true },
  replication: { ...row("Replicas run, but none may be promoted."), followsPlannedWork: true },
  veto: row("A primary would refuse a switchover."),
  "failover-fails": {
    ...row("For a minute, the loss of a node would not be survived, and no other problem explains that."),
    followsPlannedWork: true,
  },
  // Each node measures against its own clock, so two nodes blame different nodes for one offset. A fixed subject lets
  // their problems merge.
  "clock-skew": {
    ...row("Two clocks differ by more than half a second."),
    describe: (fault: KnownFault) => ({ ...describe(fault), topic: "clock", subject: "clocks" }) as const,
  },
  "failover-at-risk": row("A node of a later release reports a fault that this one does not know."),
} satisfies Record<string, Row<[KnownFault]>>;

/** The gaps in the evidence for the readiness verdict. */
export const EVIDENCE = {
  "files-differ": {
    severity: "note",
    meaning: "The files of a service differ between its nodes, and that is not accepted.",
    describe: (resource: string, node: string, text: string) => ({
      ...quoting(`The files of ${resource} differ on ${node}`)(`${resource}: ${text}`),
      command: commandLine("compare", resource),
      resource,
      node,
    }),
  },
  unproven: {
    severity: "note",
    meaning: "No drill has proven that a service works on another node.",
    describe: (ids: Names) => ({
      title: `No drill has proven that ${abridged(ids, MAX_NAMES)} ${plural(ids.length, "works", "work")} on another node`,
      cause: "A drill finds defects that no other check can, and interrupts the service briefly.",
      command: commandLine("drill", ids[0] ?? ""),
      subject: ids.join(", "),
    }),
  },
} satisfies Section;
