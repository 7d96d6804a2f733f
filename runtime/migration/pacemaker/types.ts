// The data of a migration from Pacemaker: the survey of the running cluster, the operator's choices, and the
// conversions in both directions.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { CarriedState } from "../../client/cib/carried-state.ts";
import type { Setting } from "../../client/cluster/settings.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { ConfigFile } from "../../protocol/config-schema.ts";
import type { GivenAddresses } from "../import/members.ts";

const sbdSchema = Type.Object({
  /** Absent if this machine has no settings file. */
  file: Type.Optional(Type.String()),
  isRunning: Type.Boolean(),
  watchdogDevice: Type.String(),
  watchdogTimeoutMs: Type.Integer(),
  disks: Type.Array(Type.String()),
});

const secretSchema = Type.Object({
  resource: Type.String(),
  parameter: Type.String(),
  /** Why this machine's file cannot be used. */
  problem: Type.Optional(Type.String()),
});

const problemSchema = Type.Object({
  severity: Type.Enum(["error", "warning"]),
  code: Type.String(),
  element: Type.String(),
  id: Type.Optional(Type.String()),
  path: Type.String(),
  text: Type.String(),
});

/**
 * What was read from the running Pacemaker cluster. It has no value of an `lrm://` secret, but the CIB may have
 * passwords: store it for root only, and never print it.
 */
export const surveySchema = Type.Object({
  epochMs: Type.Integer(),
  /** The name of this machine in the cluster. Everything but the CIB was read only there. */
  node: Type.String(),
  /** The CIB with its status, as `cibadmin --query` prints it. */
  cibXml: Type.String(),
  corosyncConf: Type.String(),
  sbd: sbdSchema,
  secrets: Type.Array(secretSchema),
  /** What `systole cib verify` finds on this machine: agents, fence agents, units and alert programs. */
  problems: Type.Array(problemSchema),
});

export type Survey = Static<typeof surveySchema>;
export type SbdSettings = Survey["sbd"];

/** What the operator has decided. Every node must be given the same choices. */
export interface Choices {
  readonly unfenced?: boolean;
  /** Resources to declare stateless. */
  readonly stateless?: readonly string[];
  /** With `unfenced`: also accept resources that are not declared stateless. */
  readonly force?: boolean;
  /** Keys of node.json, such as `quorum.twoNode`. They may have the arbiter's token. */
  readonly settings?: readonly Setting[];
  /** Enables watchdog fencing with this device. */
  readonly watchdog?: string;
  /** Corosync stays as the backend. */
  readonly keepsCorosync?: boolean;
  readonly addresses?: GivenAddresses;
}

export interface MigrationNote {
  /**
   * `blocking`: the migration must not begin. `difference`: the cluster will behave differently. `note`: what is
   * carried over, and how.
   */
  readonly severity: "blocking" | "difference" | "note";
  readonly code: string;
  /** For people, without secrets. The text of a blocking note says what to do. */
  readonly text: string;
}

/** What makes a failover safe. `majority`: fencing is disabled, and a majority takes a lost node to be off. */
export type FailoverMode = "fence-device" | "watchdog" | "watchdog-disk" | "unfenced" | "majority" | "none";

/** A secret of the cluster, and the parameter whose file Pacemaker reads it from. */
export interface CarriedSecret {
  readonly name: string;
  readonly resource: string;
  readonly parameter: string;
}

export interface Conversion extends CarriedState {
  /** This node's node.json. Undefined only if a finding blocks. */
  readonly nodeFile: ConfigFile | undefined;
  /** The configuration to apply: a <cib> without a status, with `maintenance-mode=true`. */
  readonly cib: Element;
  /** To be set before `cib` is applied. */
  readonly secrets: readonly CarriedSecret[];
  readonly mode: FailoverMode;
  /** The surveyed cluster had `maintenance-mode=true`. */
  readonly wasInMaintenance: boolean;
  readonly findings: readonly MigrationNote[];
}

export interface BackConversion extends CarriedState {
  /** The configuration for Pacemaker: a <cib> without a status, with `maintenance-mode=true`. */
  readonly cib: Element;
  /** Each node needs their files before Pacemaker starts. */
  readonly secrets: readonly CarriedSecret[];
  /** The `ocf:systole` agents that each node has to export, with their state. */
  readonly agents: readonly string[];
  readonly wasInMaintenance: boolean;
  readonly findings: readonly MigrationNote[];
}

export const blocking = (code: string, text: string): MigrationNote => ({ severity: "blocking", code, text });
export const difference = (code: string, text: string): MigrationNote => ({ severity: "difference", code, text });
export const note = (code: string, text: string): MigrationNote => ({ severity: "note", code, text });

export function isBlocking({ severity }: MigrationNote): boolean {
  return severity === "blocking";
}
