// The journal of a handover on this node: the last step that is done, and what the later steps need to know.

import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { tryParseJson } from "../../../model/values/text.ts";
import { writeFileAtomic } from "../../../os/atomic-file.ts";
import { errorText, SystoleError } from "../../../os/errors.ts";
import { surveySchema } from "../types.ts";

/** Outside the state directories of both managers, which a handover replaces. */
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

const sightingSchema = Type.Object({
  service: Type.String(),
  node: Type.String(),
  state: Type.Enum(["running", "promoted", "failed"]),
});

const snapshotSchema = Type.Object({
  /** Attributes and tickets describe services of this boot. */
  bootId: Type.String(),
  /** Of the old manager's configuration. */
  digest: Type.String(),
  /** In maintenance. Absent if the new manager has kept its own configuration. */
  cibXml: Type.Optional(Type.String()),
  /** This node's transient attributes. */
  attributes: Type.Array(Type.Object({ name: Type.String(), value: Type.String() })),
  tickets: Type.Array(Type.Object({ id: Type.String(), attributes: Type.Record(Type.String(), Type.String()) })),
  secrets: Type.Array(Type.Object({ name: Type.String(), resource: Type.String(), parameter: Type.String() })),
  /** What the old manager saw, on all nodes. Absent if the services have never left the new one. */
  sightings: Type.Optional(Type.Array(sightingSchema)),
});

const journalSchema = Type.Object({
  direction: Type.Enum(["forward", "back"]),
  done: Type.Enum([...STEPS]),
  node: Type.String(),
  /** The first one that is not lost loads the configuration. */
  nodes: Type.Array(Type.String()),
  /** A digest of what must be the same on all nodes. */
  agreement: Type.String(),
  /** The operator's choices, as on the command line. */
  words: Type.Array(Type.String()),
  /** Of the Pacemaker cluster, before the migration. */
  survey: surveySchema,
  /** The units of Pacemaker's stack that started at boot. */
  enabledUnits: Type.Array(Type.String()),
  /** Whether the operator, and not a handover, has put the cluster in maintenance. Absent until that is noted. */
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

/** Only root may read it, because a CIB may have passwords. */
export function writeJournal(journal: Journal): void {
  try {
    mkdirSync(dirname(JOURNAL_FILE), { recursive: true, mode: 0o700 });
    writeFileAtomic(JOURNAL_FILE, JSON.stringify(journal), { mode: 0o600, durable: true });
  } catch (error) {
    throw new SystoleError("file-unwritable", `${JOURNAL_FILE} cannot be written: ${errorText(error)}.`);
  }
}
