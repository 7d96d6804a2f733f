// The size limits of the CIB and of the messages between nodes.
//
// A receiver drops a message that exceeds a limit, and the missing response can get a healthy node fenced. So the three
// tables widen in order: each admits everything that the one above it admits, together with what the cluster derives
// from that. test/property/limits.test.ts checks this.

/** Limits for a new or changed configuration. */
export const CIB_LIMITS = {
  /** Elements below <configuration>. */
  elements: 400_000,
  /** Levels below <cib>. */
  depth: 40,
  /** Characters of one attribute value. */
  attributeCharacters: 256 * 1024,
  /** Characters of an id or a name. */
  idCharacters: 512,
  /**
   * UTF-8 bytes of a resource's id and of an operation's name. File names (255 bytes), operation keys, attribute names
   * and other ids are built from them.
   */
  resourceIdBytes: 200,
  /** Characters of an agent's class, provider or type, and of the name of a transient attribute. */
  nameCharacters: 256,
  /** Parameters and options that apply to one resource. The scheduler adds some dozen to each operation. */
  parameters: 900,
  /** Attributes of one element. */
  attributes: 256,
  nodes: 1024,
  /** Primitives, groups, clones, bundles and templates. */
  resources: 20_000,
  constraints: 100_000,
  cloneInstances: 10_000,
} as const;

/** Limits for any CIB, including its status and what earlier releases have stored. Characters are UTF-16 code units. */
export const DOCUMENT_LIMITS = {
  /** The encoded CIB. Half of a message's limit, because a snapshot also carries the history and request ids. */
  bytes: 64 * 1024 * 1024,
  /** Levels of elements, including the root. */
  depth: 64,
  /** The name of an element or an attribute. */
  nameCharacters: 256,
  valueCharacters: 1_048_576,
  /** Attributes of one element. */
  attributes: 4096,
} as const;

/** Limits for a message. Names and parameters from the CIB are limited only by the size of the whole message. */
export const MESSAGE_LIMITS = {
  bytes: 2 * DOCUMENT_LIMITS.bytes,
  nodes: 255,
  departures: 1024,
  /** Request ids, codes, digests, and the names in a client's request. */
  idCharacters: CIB_LIMITS.nameCharacters,
  /** Free text, such as a reason. The sender truncates it. */
  textCharacters: 16_384,
  /** The pending operations that a member reports in one message, as JSON. The sender splits a longer list. */
  operationListCharacters: 1024 * 1024,
  editsOfRequest: 10_000,
  changesOfPatchset: 1_000_000,
  /** Each change repeats its path, so a patchset can be larger than the document. */
  patchsetBytes: 1.5 * DOCUMENT_LIMITS.bytes,
  entriesOfCatchUp: 100_000,
  recentRequests: 100_000,
  pastChanges: 10_000,
  /** Fence records in one message. Also the length of the fence history that a node keeps. */
  fenceRecords: 100,
} as const;
