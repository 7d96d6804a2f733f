// The journal of a handover on this node: the last step that is done, and what the later steps need to know. A handover
// moves the running services between Pacemaker and Systole, in either direction. sequence.ts has its steps.

import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { tryParseJson } from "../../../model/values/text.ts";
import { writeFileAtomic } from "../../../os/atomic-file.ts";
import { errorText, SystoleError } from "../../../os/errors.ts";
import { surveySchema } from "../types.ts";

/** The file is outside the state directories of both cluster managers, because a handover replaces those. */
const JOURNAL_FILE = "/var/lib/systole-migration/journal.json";

export const STEPS = [
  "checked",
  "started",
  "noted",
  "frozen",
  "stopped",
  "armed",
  "carried",
  "released",
  "loaded",
] as const;
export type Step = (typeof STEPS)[number];

/** What a cluster manager reports of one service on one node. */
const sightingSchema = Type.Object({
  service: Type.String(),
  node: Type.String(),
  state: Type.Enum(["running", "promoted", "failed"]),
});

/** What a node saves of the old manager's state, before that manager stops. */
const snapshotSchema = Type.Object({
  /** The boot in which the snapshot was taken. After a reboot, its attributes and tickets are out of date. */
  bootId: Type.String(),
  /** The digest of the old manager's configuration. */
  digest: Type.String(),
  /** The CIB for the new manager, in maintenance mode. Absent if the new manager has kept its own configuration. */
  cibXml: Type.Optional(Type.String()),
  /** This node's transient attributes. */
  attributes: Type.Array(Type.Object({ name: Type.String(), value: Type.String() })),
  tickets: Type.Array(Type.Object({ id: Type.String(), attributes: Type.Record(Type.String(), Type.String()) })),
  secrets: Type.Array(Type.Object({ name: Type.String(), resource: Type.String(), parameter: Type.String() })),
  /** The services as the old manager saw them, on all nodes. Absent if they have never left the new manager. */
  sightings: Type.Optional(Type.Array(sightingSchema)),
});

const journalSchema = Type.Object({
  direction: Type.Enum(["forward", "back"]),
  done: Type.Enum([...STEPS]),
  node: Type.String(),
  /** All nodes. The first that is not lost loads the configuration. */
  nodes: Type.Array(Type.String()),
  /** A digest of what must be the same on all nodes. */
  agreement: Type.String(),
  /** The operator's choices, as on the command line. */
  words: Type.Array(Type.String()),
  /** The survey of the Pacemaker cluster, from before the migration. */
  survey: surveySchema,
  /** The units of Pacemaker's stack that started at boot. */
  enabledUnits: Type.Array(Type.String()),
  /** Whether the operator, and not a handover, has put the cluster in maintenance. Absent before the step `noted`. */
  wasInMaintenance: Type.Optional(Type.Boolean()),
  snapshot: Type.Optional(snapshotSchema),
  /** For a return: what the migration had found out. */
  forward: Type.Optional(
    Type.Object({
      done: Type.Enum([...STEPS]),
      wasInMaintenance: Type.Optional(Type.Boolean()),
      snapshot: Type.Optional(snapshotSchema),
    }),
  ),
  /** This node has concluded the handover. */
  isFinished: Type.Optional(Type.Boolean()),
});

export type Sighting = Static<typeof sightingSchema>;
export type Snapshot = Static<typeof snapshotSchema>;
export type Journal = Static<typeof journalSchema>;
export type Direction = Journal["direction"];

export function hasReached(done: Step, step: Step): boolean {
  return STEPS.indexOf(done) >= STEPS.indexOf(step);
}

export function readJournal(): Journal | undefined {
  if (!existsSync(JOURNAL_FILE)) return undefined;
  const content = tryParseJson(readFileSync(JOURNAL_FILE, "utf8"));
  if (Compile(journalSchema).Check(content)) return content;

  const text = `${JOURNAL_FILE} is damaged, or from another release, so nothing was changed. Finish the migration with the release that began it. If none is under way, delete the file.`;
  throw new SystoleError("file-unreadable", text);
}

/** Writes the journal, readable only by root, because a CIB may have passwords. */
export function writeJournal(journal: Journal): void {
  try {
    mkdirSync(dirname(JOURNAL_FILE), { recursive: true, mode: 0o700 });
    writeFileAtomic(JOURNAL_FILE, JSON.stringify(journal), { mode: 0o600, durable: true });
  } catch (error) {
    throw new SystoleError("file-unwritable", `${JOURNAL_FILE} cannot be written: ${errorText(error)}.`);
  }
}
