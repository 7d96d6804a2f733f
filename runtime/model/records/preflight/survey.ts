// Schema of a survey: where the data of one resource lies on one node, and which files it has there. It holds only
// observations, so it stays valid when groups, constraints or options change.

import * as Type from "typebox";
import { closed } from "../../values/schema.ts";

const line = Type.String({ maxLength: 4_096, pattern: "^[^\\x00-\\x1f\\x7f-\\x9f]*$" });

const count = Type.Integer({ minimum: 0 });

export const locationSchema = closed({
  /** As declared, and so comparable between nodes. */
  path: line,
  /** With its links resolved, if that differs. */
  realPath: Type.Optional(line),
  /** The mount point of its file system. For a device, its own path. */
  mountPoint: line,
  storage: Type.Enum(["shared", "local", "unknown"]),
  /**
   * Identifies that mount or device. It is equal on two nodes only if they run on one kernel, and see the same mount or
   * device.
   */
  identity: Type.Optional(line),
});
export type DataLocation = Type.Static<typeof locationSchema>;

/** How long a node tries to renew its checks and surveys. Well within the timeout of the health check. */
export const REFRESH_TIMEOUT_MS = 8_000;

/** The limit for one resource. */
export const MAX_SURVEYED_FILES = 256;

const fileSchema = closed({
  /** As declared, and so comparable between nodes. */
  path: line,
  /** With its links resolved, if that differs. It tells whether the file is below the mount point of a resource. */
  realPath: Type.Optional(line),
  /** `damaged` and `unchecked` are the agent's findings about its data, and are not compared. */
  kind: Type.Enum(["program", "configuration", "content", "damaged", "unchecked"]),
  /**
   * `empty`: no bytes or no entries. `unreadable`: the user who needs it may not read it, or not execute a program.
   * `unknown`: it was not examined, as on a file system that hangs.
   */
  state: Type.Enum(["present", "missing", "empty", "unreadable", "unknown"]),
  /**
   * A keyed digest of the path and the content. Only a regular file that was read has one, and a summarised directory.
   */
  digest: Type.Optional(line),
  /** The mode and the names of owner and group, as in "0640 root:ssl-cert". */
  access: Type.Optional(line),
  /** Its entries are listed too, unless it has a `summary`. */
  isDirectory: Type.Optional(Type.Literal(true)),
  /** Of a directory with too many files to list: how many below it are `present`, and how many of those are `named`. */
  summary: Type.Optional(closed({ present: count, named: Type.Optional(count) })),
  /** It is on a network or cluster file system, and has no digest. */
  isShared: Type.Optional(Type.Literal(true)),
  /** A keyed digest of what `digest` leaves out: the middle of a large file, or the type of a special file. */
  fullDigest: Type.Optional(line),
  /** No declaration and no configuration names it: it was found in a directory. */
  isUnnamed: Type.Optional(Type.Literal(true)),
  /** Ignored. Only nodes below `FEATURES.unmarkedFiles` send it. */
  isInferred: Type.Optional(Type.Literal(true)),
  /** It should be equal on all nodes, but the digests or entries do not cover all of its content. */
  isUnread: Type.Optional(Type.Literal(true)),
});
export type SurveyedFile = Type.Static<typeof fileSchema>;

const fileList = Type.Immutable(Type.Array(fileSchema, { maxItems: MAX_SURVEYED_FILES }));

/** The limit for one resource. */
export const MAX_IDENTITIES = 32;

/** What the name of a user, group, image or device stands for on the node. */
const identitySchema = closed({
  kind: Type.Enum(["user", "group", "image", "device"]),
  /** A group goes by the name of its user. */
  name: line,
  /** A uid, a gid, or a keyed digest of an image's id or a file system's UUID. Absent if the node cannot tell. */
  id: Type.Optional(line),
  /** Of a user: the mount points of resources that the service's command or settings mention. */
  mountPoints: Type.Optional(Type.Immutable(Type.Array(line))),
});
export type NamedIdentity = Type.Static<typeof identitySchema>;

const filesSchema = closed({
  /**
   * Identifies the key of the digests, which are comparable only if this is equal. It changes with the cluster's key.
   */
  keyId: line,
  /** Sorted by path. A file that only a pattern or a directory leads to is not listed where it is missing. */
  entries: fileList,
  /** Why files may be missing from the list. */
  incomplete: Type.Optional(line),
  /**
   * What neither a summary nor the proof of a drill covers: leftovers, special files, directories that were not
   * entered, names that are no text, and mentioned files that are missing.
   */
  extras: Type.Optional(fileList),
  identities: Type.Optional(Type.Immutable(Type.Array(identitySchema, { maxItems: MAX_IDENTITIES }))),
  /** The outermost directories above the listed files that not every user may list. */
  privateDirectories: Type.Optional(Type.Immutable(Type.Array(line))),
});
export type SurveyedFiles = Type.Static<typeof filesSchema>;

const paths = Type.Immutable(Type.Array(Type.String()));

/**
 * The request to survey a resource's files. Only a node makes such a request, for itself or for its remote nodes,
 * because whoever chooses the key can guess contents from the digests.
 */
export const filesRequestSchema = closed({
  key: line,
  added: paths,
  ignored: paths,
  /** The mount points of the file system resources. Nothing below them is opened. */
  mountPoints: paths,
  service: Type.Optional(closed({ manager: Type.Enum(["systemd", "service", "lsb"]), name: Type.String() })),
  /** No data of the resource has to move. */
  skipsData: Type.Boolean(),
});
export type FilesRequest = Type.Static<typeof filesRequestSchema>;

export const surveySchema = closed({
  data: Type.Immutable(Type.Array(locationSchema, { maxItems: 512 })),
  /** Of a file system resource: its mount point, if links lead elsewhere. */
  mountPoint: Type.Optional(line),
  /** Why data may be missing from the list. */
  failure: Type.Optional(line),
  /** Absent if the resource declares none. */
  files: Type.Optional(filesSchema),
});
export type Survey = Type.Static<typeof surveySchema>;
